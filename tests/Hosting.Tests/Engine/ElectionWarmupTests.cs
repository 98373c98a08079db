using DEngine.Engine;

namespace DEngine.Hosting.Tests.Engine;

public sealed class ElectionWarmupTests
{
    /// <summary>Production code ignores the result, so a stuck warmup would show only as a slower failover.</summary>
    [Fact]
    public void The_warmup_completes_an_election_writes_and_reads() => Assert.True(ElectionWarmup.Run());
}
