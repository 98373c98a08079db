using DEngine.Core.Reads;
using DEngine.Core.Tests.Raft.Decisions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Reads;

/// <summary>
/// The read gate publishes a permit, which tells other threads whether they may serve eventual and lease reads without the event loop (R7).
/// While the node's state is hidden, the permit allows neither.
/// </summary>
public sealed class PermitTests
{
    private readonly CountedPermit _permit = new();
    private readonly ReadGate _gate;

    public PermitTests() => _gate = new ReadGate(_permit);

    [Fact]
    public void A_state_that_is_no_longer_hidden_serves_eventual_reads_immediately_and_lease_reads_after_applying()
    {
        ScriptedRaft node = Leading().TimeOut().Confirmed(2);
        _gate.BeforeSending(node.Raft, 4, isHidden: true, node.Now);
        Assert.Equal((false, false), Admitted(node));
        _gate.BeforeSending(node.Raft, 4, isHidden: false, node.Now);
        Assert.Equal((true, false), Admitted(node));
        _gate.AfterApplying(node.Raft, 4, isHidden: false, node.Now);
        Assert.Equal((true, true), Admitted(node));
        _gate.AfterApplying(node.Raft, 4, isHidden: true, node.Now);
        _gate.Close();
        Assert.Equal((false, false), Admitted(node));
    }

    [Fact]
    public void A_leader_that_is_no_longer_a_member_serves_no_lease_read()
    {
        ScriptedRaft node = Leading(new() { AreDirectoriesKnown = true }).TimeOut().Confirmed(2);
        node.From(2, new IdentityNotice(4, new NodeIdentity(77), default, At(4, 9)));
        Assert.True(node.Raft.HoldsLeaseAt(node.Now));
        _gate.AfterApplying(node.Raft, 4, isHidden: false, node.Now);
        Assert.Equal((true, false), Admitted(node));
    }

    [Fact]
    public void A_permit_that_has_not_changed_is_not_written_again()
    {
        ScriptedRaft node = Leading().TimeOut().Confirmed(2);
        _gate.AfterApplying(node.Raft, 4, isHidden: false, node.Now);
        _gate.BeforeSending(node.Raft, 4, isHidden: false, node.Now);
        _gate.AfterApplying(node.Raft, 4, isHidden: false, node.Now);
        Assert.Equal(1, _permit.Writes);
    }

    private (bool Eventual, bool Lease) Admitted(ScriptedRaft node) =>
        (_gate.Admits(ReadConsistency.Eventual, node.Now), _gate.Admits(ReadConsistency.Lease, node.Now));

    private sealed class CountedPermit : IPublishedPermit
    {
        private readonly PlainPermit _plain = new();

        public int Writes { get; private set; }

        public long Read() => _plain.Read();

        public void Publish(long value)
        {
            Writes++;
            _plain.Publish(value);
        }
    }
}
