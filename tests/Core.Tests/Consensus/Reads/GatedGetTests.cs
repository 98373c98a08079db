using DEngine.Core.Reads;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.Tests.StateMachine;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Reads;

/// <summary>A caller reads a value on its own thread, without the event loop, if the read gate admits the requested consistency (R7).</summary>
public sealed class GatedGetTests
{
    private static readonly TimeSpan LeaseEnd = TimeSpan.FromSeconds(1);

    private readonly KeyValueDriver _driver = new();
    private readonly ReadGate _gate;

    public GatedGetTests()
    {
        var permit = new PlainPermit();
        permit.Publish(LeaseEnd.Ticks);
        _gate = new ReadGate(permit);
        _driver.Put("k"u8, "v"u8);
        _driver.Publish();
    }

    [Theory]
    [InlineData(ReadConsistency.Lease)]
    [InlineData(ReadConsistency.Eventual)]
    public void An_admitted_read_gets_the_published_value_or_learns_that_there_is_none(ReadConsistency consistency)
    {
        Assert.True(_gate.TryGet(_driver.Store, consistency, TimeSpan.Zero, "k"u8, out KeyValueRecord? record));
        Assert.Equal("v"u8.ToArray(), record?.Value.ToArray());
        Assert.True(_gate.TryGet(_driver.Store, consistency, TimeSpan.Zero, "other"u8, out record));
        Assert.Null(record);
    }

    [Fact]
    public void A_read_that_is_not_admitted_gets_no_value()
    {
        AssertRejected(ReadConsistency.Linearizable, TimeSpan.Zero);
        AssertRejected(ReadConsistency.Lease, LeaseEnd);
        _gate.Hide();
        AssertRejected(ReadConsistency.Eventual, TimeSpan.Zero);
    }

    private void AssertRejected(ReadConsistency consistency, TimeSpan now)
    {
        Assert.False(_gate.TryGet(_driver.Store, consistency, now, "k"u8, out KeyValueRecord? record));
        Assert.Null(record);
    }
}
