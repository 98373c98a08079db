using DEngine.Engine;

namespace DEngine.Hosting.Tests.Engine;

public sealed class ElectionWarmupTests
{
    /// <summary>Nothing looks at its result in production, so a rehearsal that got stuck would only show as a slower failover.</summary>
    [Fact]
    public void The_rehearsal_gets_through_an_election_writes_and_reads() => Assert.True(ElectionWarmup.Run());
}
