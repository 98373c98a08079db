using DEngine.Core.Log;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks the messages that a node sends. A vote, a vote request and an acknowledgment are promises, and may be sent only when the disk holds what they promise
/// (D1, E3, E4). The checker remembers every vote, so that a restart cannot hide a second one. A node that reports a different digest to its leader must treat
/// it as an unresolved mismatch (S2).
/// </summary>
internal sealed class PromiseChecker(SafetyChecker checker, DirectoryChecker directories, CorruptedSnapshotChecker corruptedSnapshots, LimitsChecker limits)
{
    private readonly Dictionary<(NodeIdentity Candidate, long Term), LogPosition> _candidateLogs = [];
    private readonly HashSet<(NodeIdentity Candidate, long Term)> _invited = [];
    private readonly WitnessChecker _witnesses = new(checker);
    private readonly MessageDecoder _decoder = new();
    private readonly LimitsChecker _limits = limits;
    private readonly Dictionary<(NodeIdentity Voter, long Term), (NodeId Node, NodeIdentity Directory)> _votes = [];

    /// <summary>The candidates that belong to a formed cluster, by directory and term.</summary>
    private readonly HashSet<(NodeIdentity Candidate, long Term)> _formed = [];

    /// <summary>
    /// The granted votes: which node voted for which candidate's directory. Each vote is stored twice, once with the voter's directory and once with none,
    /// which stands for any directory.
    /// </summary>
    private readonly HashSet<(NodeId Voter, NodeIdentity Directory, long Term, NodeIdentity Candidate)> _granted = [];

    private readonly Dictionary<(long Term, long Index), ulong> _digests = [];

    /// <summary>Checks a frame that a node sends.</summary>
    /// <param name="node">The sender.</param>
    /// <param name="position">The sender's position.</param>
    /// <param name="target">The receiver.</param>
    /// <param name="frame">The encoded frame.</param>
    public void OnSend(Node node, int position, NodeId target, ReadOnlySpan<byte> frame)
    {
        var kind = (MessageKind)frame[FrameFormat.HeaderBytes];
        if (target == node.Id) throw new ViolationException($"WIRE {node.Id} sends a {kind} to itself, which is never delivered");
        if (!IsPromise(kind)) return;
        var messageChecker = new MessageChecker(this, node, position, target);
        if (_decoder.DecodePeerMessage(frame, ref messageChecker) is var error and not DecodeError.None)
            throw new ViolationException($"WIRE {node.Id} sends a frame that cannot be decoded: {error}");
    }

    private static bool IsPromise(MessageKind kind) => kind is MessageKind.VoteRequest or MessageKind.VoteResponse or MessageKind.AppendAccepted
        or MessageKind.HeartbeatResponse or MessageKind.TimeoutNow or MessageKind.FillAnswer or MessageKind.DigestNotice or MessageKind.DigestReport
        or MessageKind.AppendRequest or MessageKind.SnapshotChunk;

    /// <summary>
    /// Checks a vote that a node has just granted. Each vote is checked, because a vote for a shorter log causes harm only if a majority grants one, which
    /// rarely happens by chance.
    /// </summary>
    public void OnVoted(RaftNode voter, NodeIdentity candidate)
    {
        if (_candidateLogs.TryGetValue((candidate, voter.Term), out LogPosition last) && last < voter.Log.Last)
            throw new ViolationException($"LC {voter.Id} votes in term {voter.Term} for a log up to {last}; its own ends at {voter.Log.Last}");
        if (voter.ProtectsLeader() && _candidateLogs.ContainsKey((candidate, voter.Term)) && !_invited.Contains((candidate, voter.Term)))
            throw new ViolationException($"LEASE {voter.Id} votes in term {voter.Term} while a leader's lease may still depend on it");
    }

    /// <summary>Checks the votes of a node that considers itself elected.</summary>
    public void OnElected(Node node, long term) =>
        MembershipChecker.OnElected(
            node, term, voter => _granted.Contains((voter.Id, voter.Identity, term, node.Raft.Identity)) && directories.HasTakenVote(node.Id, voter.Id, term),
            checker.PossibleMemberships);

    /// <summary>Forgets a directory's votes after it has reverted to an earlier state, in which it no longer knows whom it voted for.</summary>
    public void OnForgotten(NodeIdentity directory)
    {
        foreach ((NodeIdentity Voter, long Term) vote in _votes.Keys.Where(vote => vote.Voter == directory).ToArray()) _votes.Remove(vote);
    }

    private void OnVote(Node voter, long term, NodeId candidate, NodeIdentity directory)
    {
        // A node that has a member's ID but is not that member has no vote (Z4). While a cluster is being formed, there are no members yet.
        bool isNonMember = checker.CommittedMembership is not null && !checker.HasListedDirectory(voter.Raft.Identity);
        if (isNonMember && _formed.Contains((directory, term)))
            throw new ViolationException($"IDN {voter.Id} votes for {candidate} in term {term}, on a directory that no member is known by");
        directories.OnVote(voter.Id, candidate, term);
        if (!_votes.TryAdd((voter.Raft.Identity, term), (candidate, directory)) && _votes[(voter.Raft.Identity, term)] != (candidate, directory))
        {
            throw new ViolationException(
                $"ES {voter.Id} votes for {candidate} in term {term}, but has already voted for {_votes[(voter.Raft.Identity, term)].Node}");
        }
    }

    private DurableShadow DiskOf(int position) => checker.DiskOf(position);

    private void CheckChunk(Node node, in SnapshotChunk chunk, ReadOnlySpan<byte> bytes) => corruptedSnapshots.CheckChunk(node.Id, chunk, bytes);

    /// <summary>
    /// Checks a response that helps a peer repair a gap in its log. The last position that it supplies must have the term of the entry that really
    /// precedes the first entry after the gap (Y5).
    /// </summary>
    private void CheckRepairResponse(Node node, in FillAnswer response, ReadOnlySpan<Entry> entries)
    {
        _limits.OnEntries(node, entries);
        if (entries.IsEmpty && !response.KnowsPrevious) return;
        LogPosition previous = entries.IsEmpty ? response.Previous : entries[^1].Position;
        if (checker.PreviousTermOf(response.Anchor) is { } term && term != previous.Term)
            throw new ViolationException($"REC {node.Id} returns {previous} as the predecessor of {response.Anchor}, but the predecessor is of term {term}");
    }

    private readonly struct MessageChecker(PromiseChecker owner, Node node, int position, NodeId target) : IPeerMessageHandler
    {
        private readonly DurableShadow _disk = owner.DiskOf(position);

        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage>
        {
            switch (message)
            {
                case VoteRequest m: OnVoteRequest(m); break;
                case VoteResponse m: OnVoteResponse(m); break;
                case AppendAccepted m: OnAppendAccepted(m); break;
                case HeartbeatResponse m: OnHeartbeatResponse(m); break;
                case TimeoutNow: MembershipChecker.OnHandOver(node, target); break;
                case AppendRequest m: OnAppendRequest(m, attachment.Entries); break;
                case SnapshotChunk m: OnSnapshotChunk(m, attachment.Bytes); break;
                case DigestNotice m: OnDigestNotice(m); break;
                case DigestReport m: OnDigestReport(m); break;
                case FillAnswer m: owner.CheckRepairResponse(node, m, attachment.Entries); break;
            }
        }

        private void OnVoteRequest(in VoteRequest message)
        {
            CheckMayCountTowardQuorum("asks for votes", message.Term);
            CheckPromise(_disk.HardState.Term > message.Term || _disk.HardState == new HardState(message.Term, node.Id), "asks for votes", message.Term);

            // If that entry has been truncated in the meantime, the node is a follower by now, and counts no votes.
            if (message.LastLog != LogPosition.Origin && node.Raft.Log.Contains(message.LastLog))
                CheckPromise(_disk.Holds(message.LastLog), $"asks for votes with a log up to {message.LastLog}", message.Term);
            if (!node.Raft.Membership.IsInitial) owner._formed.Add((message.Candidate, message.Term));
            owner.OnVote(node, message.Term, node.Id, message.Candidate);

            // A stale copy of the directory may request votes in the same term.
            (NodeIdentity, long) campaign = (message.Candidate, message.Term);
            if (message.LeadershipTransfer) owner._invited.Add(campaign);
            if (message.LastLog >= owner._candidateLogs.GetValueOrDefault(campaign)) owner._candidateLogs[campaign] = message.LastLog;
        }

        private void OnAppendRequest(in AppendRequest message, ReadOnlySpan<Entry> entries)
        {
            owner._limits.OnAppend(node, target, message, entries);
            if (node.Raft.Membership.HasWitness) owner._witnesses.OnSent(node.Raft, target, entries);
        }

        private void OnVoteResponse(in VoteResponse message)
        {
            if (!message.Granted) return;
            CheckMayCountTowardQuorum($"votes for {target}", message.Term);
            CheckPromise(_disk.HardState.Term > message.Term || _disk.HardState == new HardState(message.Term, target), $"votes for {target}", message.Term);
            owner.OnVote(node, message.Term, target, message.Candidate);
            owner._granted.Add((node.Id, node.Raft.Identity, message.Term, message.Candidate));
            owner._granted.Add((node.Id, NodeIdentity.None, message.Term, message.Candidate));
        }

        private void OnAppendAccepted(in AppendAccepted message)
        {
            if (message.Recovery == 0) CheckMayCountTowardQuorum("acknowledges entries", message.Term);
            CheckPromise(_disk.HardState.Term >= message.Term, "acknowledges entries", message.Term);
            if (message.Match.Index == 0 || message.Term != node.Raft.Term) return;
            if (!_disk.Holds(message.Match)) CheckPromise(isHeld: false, $"acknowledges entries up to {message.Match}", message.Term);
        }

        private void OnHeartbeatResponse(in HeartbeatResponse message)
        {
            if (message.Round > 0) CheckMayCountTowardQuorum("confirms a leader", message.Term);
            CheckPromise(_disk.HardState.Term >= message.Term, "confirms a leader", message.Term);
        }

        private void OnSnapshotChunk(in SnapshotChunk message, ReadOnlySpan<byte> bytes)
        {
            WitnessChecker.OnChunk(node.Raft, target, message);
            if (node.Raft.ProgressOf(target) is not { IsWitness: true }) owner.CheckChunk(node, message, bytes);
            owner._limits.OnChunk(node, bytes.Length);
        }

        private void OnDigestNotice(in DigestNotice message)
        {
            // Record only a leader's digest. A follower sends its own digest when it asks whether its state is correct.
            if (node.Raft.IsLeader) owner._digests[(message.Term, message.Index)] = message.Digest;
        }

        private void OnDigestReport(in DigestReport message)
        {
            bool differs = owner._digests.TryGetValue((message.Term, message.Index), out ulong digest) && digest != message.Digest;

            // A node whose digest a majority has confirmed at that index is correct, and learners decide nothing.
            bool mayBeRight = message.Index <= node.ConfirmedDigestIndex || !node.Raft.Membership.IsVoter(target);
            if (differs && !mayBeRight && target == node.Raft.Leader && node.DoubtIndex == 0)
            {
                throw new ViolationException(
                    $"DIG {node.Id} differs from its leader at entry {message.Index} and reports that to it, but does not record a digest mismatch");
            }
        }

        /// <summary>
        /// Checks a message that counts toward a quorum. A node that has lost entries which it acknowledged must not send one until it has recovered them or
        /// the loss has been accepted (Y1).
        /// </summary>
        private void CheckMayCountTowardQuorum(string promise, long term)
        {
            if (_disk.IsIncomplete && !_disk.IsLossAccepted)
                throw new ViolationException($"REC {node.Id} {promise} in term {term}, although it has lost entries that it acknowledged");
        }

        private void CheckPromise(bool isHeld, string promise, long term)
        {
            if (!isHeld)
                throw new ViolationException($"PRM {node.Id} {promise} in term {term}, but its disk holds {_disk.HardState} and {_disk.LastIndex} entries");
        }
    }
}
