using DEngine.Core.Nodes;
using DEngine.Core.Raft;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks that a leader which responds to a linearizable read has contacted its peers after the read arrived (R1). A round begins with the pass that sends its
/// messages.
/// </summary>
internal sealed class RoundChecker(int nodeCount)
{
    private readonly LeadershipTerm[] _leadershipTerms = new LeadershipTerm[nodeCount];

    /// <summary>Records the rounds that a leader began in a pass.</summary>
    /// <param name="position">The node's position.</param>
    /// <param name="node">The node, in its state after the pass.</param>
    /// <param name="began">When the pass began.</param>
    public void OnPass(int position, Node node, TimeSpan began)
    {
        RaftNode raft = node.Raft;
        if (!raft.IsLeader) return;
        ref LeadershipTerm? leadership = ref _leadershipTerms[position]!;
        if (leadership is null || leadership.Node != node || leadership.Term != raft.Term) leadership = new LeadershipTerm(node, raft.Term, raft.Round, began);
        while (leadership.FirstRound + leadership.Began.Count <= raft.Round) leadership.Began.Add(began);
        if (raft.IsAlone) leadership.AloneAt = began;
    }

    /// <summary>Records the leader's confirmed round after it has processed an event.</summary>
    public void Observe(int position, Node node)
    {
        if (LeadershipTermOf(position, node) is { } leadership && leadership.Confirmed < node.Raft.Round)
            leadership.Confirmed = Math.Max(leadership.Confirmed, node.Raft.ConfirmedRound);
    }

    /// <summary>
    /// Checks a node's response to a read from one of its own clients. The read either is linearizable, or has not been covered by a lease since it arrived.
    /// </summary>
    /// <param name="position">The node's position.</param>
    /// <param name="node">The node.</param>
    /// <param name="askedAt">The time at which the request arrived.</param>
    public void OnResponded(int position, Node node, TimeSpan askedAt)
    {
        Observe(position, node);
        if (LeadershipTermOf(position, node) is not { } leadership || node.Raft.IsAlone || leadership.Since >= askedAt || leadership.AloneAt >= askedAt) return;
        int at = (int)(leadership.Confirmed - leadership.FirstRound);
        TimeSpan began = at >= 0 && at < leadership.Began.Count ? leadership.Began[at] : at < 0 ? TimeSpan.Zero : TimeSpan.MaxValue;
        if (began < askedAt)
            throw new ViolationException($"ROUND {node.Id} serves a read that arrived at {askedAt}, but no round that began later than {began} is confirmed");
    }

    private LeadershipTerm? LeadershipTermOf(int position, Node node) =>
        _leadershipTerms[position] is { } leadership && leadership.Node == node && node.Raft.IsLeader && leadership.Term == node.Raft.Term ? leadership : null;

    /// <summary>The rounds of one leader in one term.</summary>
    private sealed class LeadershipTerm(Node node, long term, long firstRound, TimeSpan since)
    {
        public Node Node { get; } = node;

        public long Term { get; } = term;

        public long FirstRound { get; } = firstRound;

        public TimeSpan Since { get; } = since;

        /// <summary>When each round began, from the first one on.</summary>
        public List<TimeSpan> Began { get; } = [];

        /// <summary>The last pass in which the leader was the only voter. It needed no round then, even if the read waited for entries to be applied.</summary>
        public TimeSpan AloneAt { get; set; } = TimeSpan.MinValue;

        public long Confirmed { get; set; }
    }
}
