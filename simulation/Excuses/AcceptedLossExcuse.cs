using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Answers;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Excuses;

/// <summary>
/// <see cref="Excuse.CommittedEntriesLost"/>. A leader may lack committed entries from when a loss is accepted until a leader elected since has committed, and
/// only those behind the last that the disk of a member has kept. The logs that an operator's order gives up keep nothing.
/// </summary>
internal sealed class AcceptedLossExcuse(SimulatedWorld world)
{
    private readonly HashSet<long> _termsSince = [];

    /// <summary>Elected after one node accepted, and before another did.</summary>
    private readonly HashSet<long> _termsBefore = [];
    private bool _isOpen;
    private bool _isOrdered;
    private long _highestTerm;

    /// <summary>The last term that began before a loss was over.</summary>
    private long _lastTermOfLoss;

    /// <summary>The least that was kept when a node accepted; null: everything, each time. What a disk is given later does not help the others.</summary>
    private LogPosition? _kept;

    /// <summary>A node whose log ends there has accepted a loss, by itself or by an order.</summary>
    public void OnAccepted(RaftLog log, bool isOrdered)
    {
        (_isOpen, _isOrdered) = (true, _isOrdered || isOrdered);
        _lastTermOfLoss = _highestTerm;
        _termsBefore.UnionWith(_termsSince);
        _termsSince.Clear();
        LogPosition kept = Kept(log);
        if (kept < world.States.Last && !(_kept < kept)) _kept = kept;
    }

    public void OnElected(long term)
    {
        _highestTerm = Math.Max(_highestTerm, term);
        if (!_isOpen) return;
        _termsSince.Add(term);
        _lastTermOfLoss = _highestTerm;
    }

    public void OnCommitted(LogPosition position)
    {
        if (!_termsSince.Contains(position.Term)) return;
        (_isOpen, _isOrdered, _kept) = (false, false, null);
        _termsBefore.Clear();
        _termsSince.Clear();
    }

    /// <summary>Whether a node may lead that lacks committed entries.</summary>
    /// <param name="log">Its log.</param>
    /// <param name="last">Where that ended when it was elected.</param>
    public bool ExcusesLeader(RaftLog log, LogPosition last) =>
        world.Excuses.Take(Excuse.CommittedEntriesLost, _isOpen && (last >= _kept || last >= Kept(log)));

    /// <summary>
    /// Whether the leader of a term may commit in place of committed entries. Its election was judged; one that was given up may have committed more since.
    /// </summary>
    public bool ExcusesFork(long term) => world.Excuses.Take(
        Excuse.CommittedEntriesLost,
        (_termsSince.Contains(term) || _termsBefore.Contains(term))
        && (world.Excuses.Taken.Contains(Excuse.CommittedEntriesLost) || world.Nodes.ToArray().Any(node => node.IsGivenUp)));

    /// <summary>Whether a leader may commit beside the cluster's log: it was given up, and counts acknowledgements from before the loss.</summary>
    public bool ExcusesCommit(NodeId leader, long term) =>
        world.Excuses.Take(Excuse.CommittedEntriesLost, term <= _lastTermOfLoss && world.Nodes[(int)leader.Value - 1].IsGivenUp);

    /// <summary>The last committed entry that the disk of a member has, of the members as they are; after an order, also as a log names them.</summary>
    private LogPosition Kept(RaftLog log)
    {
        Membership?[] memberships = [world.Checker.CommittedMembership, _isOrdered ? world.Checker.MembershipIn(log)?.Membership : null];
        SimulatedNode[] keepers = [.. world.Nodes.ToArray().Where(node => memberships.All(members => members is null || Keeps(node, members)))];
        CommittedStates states = world.States;
        return states.Positions.FindLast(entry => keepers.Any(node => node.Durable.Holds(entry) && !node.Durable.HasRegained(entry)));
    }

    /// <summary>The disk of a node that is down may have lost more than is known before its start.</summary>
    private bool Keeps(SimulatedNode node, Membership members) =>
        members.IsMember(node.Id) && world.IsIntact(node.Id, members) && (node.Node is null ? !node.IsHurt : !node.Node.Raft.IsAbandoned)
        && !(_isOrdered && (node.IsGivenUp || !members.IsVoter(node.Id) || members.IsWitness(node.Id)));
}
