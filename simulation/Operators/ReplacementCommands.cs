using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Operators;

/// <summary>
/// Requests node replacements for the operator, as the CLI does. It polls the leader, switches to the next leader if that one loses leadership, and
/// gives up after a while. As in production, <see cref="Replacement"/> decides which steps are taken.
/// </summary>
internal sealed class ReplacementCommands(SimulatedWorld world, TimeSpan pause)
{
    private readonly Dictionary<int, Request> _requests = [];
    private int _count;

    /// <summary>Requests the replacement of a node until it finishes or the time runs out. Any earlier request for that node is abandoned.</summary>
    public void Replace(int position, TimeSpan timeout)
    {
        TimeSpan until = timeout > TimeSpan.MaxValue - world.Queue.Now ? TimeSpan.MaxValue : world.Queue.Now + timeout;
        _requests[position] = new Request(++_count, until) { Directories = { world.Nodes[position].Identity } };
        ScheduleNext(position);
    }

    public void ReplaceUnlessPending(int position)
    {
        if (!_requests.TryGetValue(position, out Request? request) || request.Outcome.Stage != ReplacementStage.Waits) Replace(position, TimeSpan.MaxValue);
    }

    /// <summary>Returns the outcome of the last request for a node. The stage is waiting if the request is still in progress or was abandoned.</summary>
    public ReplacementStep OutcomeOf(int position) => _requests.TryGetValue(position, out Request? request) ? request.Outcome : default;

    /// <summary>Abandons all requests.</summary>
    public void GiveUp() => _requests.Clear();

    /// <summary>
    /// Called when a node gets a different data directory. If that directory is not the node's own, the request is dropped, because the directory has to be
    /// emptied first.
    /// </summary>
    public void OnDirectoryChanged(SimulatedNode node)
    {
        if (!_requests.TryGetValue(node.Position, out Request? request)) return;
        if (node.HasOwnDirectory) request.Directories.Add(node.Identity);
        else _requests.Remove(node.Position);
    }

    /// <summary>Polls the leader again for a pending request.</summary>
    public void OnPollDue(int position, int number)
    {
        if (!_requests.TryGetValue(position, out Request? request) || request.Number != number || world.Queue.Now > request.Until) return;
        Ask(world.Nodes[position], request);
        if (request.Outcome.Stage == ReplacementStage.Waits) ScheduleNext(position);
    }

    private void Ask(SimulatedNode node, Request request)
    {
        if (request.Leader is not { Node: not null } leader || leader.IncarnationNumber != request.IncarnationNumber)
        {
            if (world.LeaderOr(-1) is not (>= 0 and var position)) return;
            leader = world.Nodes[position];
            request.SwitchToLeader(leader, ReplacementOf(node, leader.Node!.Raft));
        }

        if (leader.PausedUntil > world.Queue.Now || leader.HasLeftLoop) return;
        ReplacementStep step = leader.Advance(request.Replacement!);
        if (step.Change is { } change) world.Memberships.OnAsked(leader.Position, [new MembershipChange(node.Id, change)]);
        world.Replacements.OnStep(leader, node, step, request.Directories);
        if (step.Change == MembershipTarget.Learner) ReplacementChecker.OnAdded(leader, node, world.Addresses.Of(node.Position));
        if (step.Reason == ReplacementReason.NotLeader) request.Leader = null;
        else request.Outcome = step;
    }

    /// <summary>
    /// Creates the replacement for a node. The leader works out by itself how to replace a voter. For any other node, and for a node whose file is wrong, the
    /// operator specifies the details.
    /// </summary>
    private Replacement ReplacementOf(SimulatedNode node, RaftNode leader)
    {
        string? address = world.Addresses.Of(node.Position);
        return leader.Membership.Find(node.Id) is { IsVoter: true } && world.Addresses.OwnEntryOf(node.Position).Address == address
            ? Replacement.Of(node.Id, leader)
            : new Replacement(node.Id, isListed: true, mayBeNew: true) { Address = address };
    }

    private void ScheduleNext(int position) =>
        world.Queue.After(pause, new SimulationEvent(EventKind.OperatorAsks, Number: position, From: _requests[position].Number));

    private sealed class Request(int number, TimeSpan until)
    {
        public int Number { get; } = number;

        public TimeSpan Until { get; } = until;

        /// <summary>All the data directories that the node has used since the replacement was requested.</summary>
        public HashSet<NodeIdentity> Directories { get; } = [];

        public SimulatedNode? Leader { get; set; }

        public int IncarnationNumber { get; private set; }

        public Replacement? Replacement { get; private set; }

        public ReplacementStep Outcome { get; set; }

        public void SwitchToLeader(SimulatedNode leader, Replacement replacement)
        {
            Leader = leader;
            IncarnationNumber = leader.IncarnationNumber;
            Replacement = replacement;
        }
    }
}
