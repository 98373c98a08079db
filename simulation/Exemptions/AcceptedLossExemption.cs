using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Exemptions;

/// <summary>
/// Decides when the simulator tolerates the loss of committed entries (<see cref="Exemption.CommittedEntriesLost"/>). A node accepts a data loss,
/// automatically or on an operator's admin request, so that the cluster can continue without entries that are gone. From then until a leader elected
/// since has committed an entry, a leader may lack committed entries. It may lack only the entries after the last one that a member's disk still
/// holds. Logs that the admin request discards do not count as holding anything.
/// </summary>
internal sealed class AcceptedLossExemption(SimulatedWorld world)
{
    private readonly HashSet<long> _termsSinceLoss = [];

    /// <summary>The terms of the leaders that were elected after one node accepted the loss, and before another node did.</summary>
    private readonly HashSet<long> _termsBefore = [];
    private bool _isLossInProgress;
    private bool _isRequestedByAdmin;
    private long _highestTerm;

    /// <summary>The last term that began before the recovery from a loss was complete.</summary>
    private long _lastTermOfLoss;

    /// <summary>
    /// The lowest last surviving position at any time that a node accepted the loss, or null if every committed entry survived each time. Entries that a disk
    /// receives later do not help the other nodes.
    /// </summary>
    private LogPosition? _lowestSurvivingEntry;

    /// <summary>Records that the node with this log has accepted a data loss, either automatically or on an admin request.</summary>
    public void OnAccepted(RaftLog log, bool isRequestedByAdmin)
    {
        (_isLossInProgress, _isRequestedByAdmin) = (true, _isRequestedByAdmin || isRequestedByAdmin);
        _lastTermOfLoss = _highestTerm;
        _termsBefore.UnionWith(_termsSinceLoss);
        _termsSinceLoss.Clear();
        LogPosition kept = FindLastSurvivingEntry(log);
        if (kept < world.States.Last && !(_lowestSurvivingEntry < kept)) _lowestSurvivingEntry = kept;
    }

    public void OnElected(long term)
    {
        _highestTerm = Math.Max(_highestTerm, term);
        if (!_isLossInProgress) return;
        _termsSinceLoss.Add(term);
        _lastTermOfLoss = _highestTerm;
    }

    public void OnCommitted(LogPosition position)
    {
        if (!_termsSinceLoss.Contains(position.Term)) return;
        (_isLossInProgress, _isRequestedByAdmin, _lowestSurvivingEntry) = (false, false, null);
        _termsBefore.Clear();
        _termsSinceLoss.Clear();
    }

    /// <summary>Returns true if a node that lacks committed entries may be the leader.</summary>
    /// <param name="log">The node's log.</param>
    /// <param name="last">The last position of that log when the node was elected.</param>
    public bool ExemptsLeader(RaftLog log, LogPosition last) =>
        world.Exemptions.RecordIfApplies(Exemption.CommittedEntriesLost,
            _isLossInProgress && (last >= _lowestSurvivingEntry || last >= FindLastSurvivingEntry(log)));

    /// <summary>
    /// Returns true if the leader of <paramref name="term"/> may commit entries in place of previously committed ones. Its election was already checked, but a
    /// node whose log was discarded may have committed more entries since then.
    /// </summary>
    public bool ExemptsFork(long term) => world.Exemptions.RecordIfApplies(
        Exemption.CommittedEntriesLost,
        (_termsSinceLoss.Contains(term) || _termsBefore.Contains(term))
        && (world.Exemptions.Taken.Contains(Exemption.CommittedEntriesLost) || world.Nodes.ToArray().Any(node => node.IsGivenUp)));

    /// <summary>
    /// Returns true if a leader may commit entries that diverge from the cluster's log, because its log was discarded and it is counting acknowledgments from
    /// before the loss.
    /// </summary>
    public bool ExemptsCommit(NodeId leader, long term) =>
        world.Exemptions.RecordIfApplies(Exemption.CommittedEntriesLost, term <= _lastTermOfLoss && world.Nodes[(int)leader.Value - 1].IsGivenUp);

    /// <summary>
    /// Returns the last committed entry that the disk of a current member holds. After an admin request, the node must also be a member according to
    /// <paramref name="log"/>.
    /// </summary>
    private LogPosition FindLastSurvivingEntry(RaftLog log)
    {
        Membership?[] memberships = [world.Checker.CommittedMembership, _isRequestedByAdmin ? world.Checker.MembershipIn(log)?.Membership : null];
        SimulatedNode[] holders = [.. world.Nodes.ToArray().Where(node => memberships.All(members => members is null || CountsAsHolder(node, members)))];
        CommittedStates states = world.States;
        return states.Positions.FindLast(entry => holders.Any(node => node.Durable.Holds(entry) && !node.Durable.HasRegained(entry)));
    }

    /// <summary>
    /// Returns true if the node's disk counts as holding entries. The disk of a node that is down may have lost more than is known before the node starts.
    /// </summary>
    private bool CountsAsHolder(SimulatedNode node, Membership members) =>
        members.IsMember(node.Id) && world.IsIntact(node.Id, members) && (node.Node is null ? !node.IsMissingAcknowledgedData : !node.Node.Raft.IsAbandoned)
        && !(_isRequestedByAdmin && (node.IsGivenUp || !members.IsVoter(node.Id) || members.IsWitness(node.Id)));
}
