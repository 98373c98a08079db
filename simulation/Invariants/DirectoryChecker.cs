using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks that nodes do not act on messages from a node that runs on the wrong data directory (Z4, Z6): a stale copy of its own, a different one than
/// the members know, or another cluster's. Such a node must not raise any node's term, cast a vote that counts, receive a vote, or serve anything but
/// eventual reads. This applies only once the receiver can know: it has heard from a later incarnation of that directory since it started, or its log
/// names one. The simulator knows the truth about each directory, and does not ask the nodes. Below, a message "counts" if the receiver may act on it,
/// and a notice is the message that tells a node that its directory is not the member's.
/// </summary>
internal sealed class DirectoryChecker(SafetyChecker checker, int nodeCount)
{
    private readonly Dictionary<(NodeIdentity Directory, Incarnation Incarnation), DirectoryIncarnation> _incarnations = [];
    private readonly List<DirectoryIncarnation>[,] _incarnationsHeardFrom = new List<DirectoryIncarnation>[nodeCount, nodeCount];
    private readonly int[,] _notifiedLosses = new int[nodeCount, nodeCount];

    /// <summary>
    /// For each node, the number of configurations that existed when it was last notified that it is not a member, or 0 if it has not been notified.
    /// </summary>
    private readonly int[] _excludedAtConfiguration = new int[nodeCount];
    private readonly HashSet<(int Listener, NodeId Speaker, long Term, MessageKind Kind)> _acceptedVoteMessages = [];
    private readonly MessageDecoder _decoder = new();

    /// <summary>Records that a node starts a new incarnation, in which it remembers nothing that other nodes have told it.</summary>
    /// <param name="position">The node's position.</param>
    /// <param name="truth">The simulator's knowledge of the node's directory.</param>
    /// <param name="incarnation">The node's own identifier for the incarnation.</param>
    /// <param name="losses">The number of times that the node's disk has lost data.</param>
    public DirectoryIncarnation OnStarted(int position, DirectoryTruth truth, Incarnation incarnation, int losses)
    {
        for (int speaker = 0; speaker < nodeCount; speaker++)
        {
            _incarnationsHeardFrom[position, speaker]?.Clear();
            _notifiedLosses[position, speaker] = 0;
        }

        _excludedAtConfiguration[position] = 0;
        var directoryIncarnation = new DirectoryIncarnation(truth.Identity, incarnation, truth.Past)
        {
            IsStaleCopy = truth.IsStaleCopy,
            IsFromOtherCluster = truth.Home.Checker != checker,
            Losses = losses,
        };
        _incarnations[(truth.Identity, incarnation)] = directoryIncarnation;
        return directoryIncarnation;
    }

    /// <summary>Records that a frame is about to reach a node.</summary>
    /// <param name="node">The receiving node.</param>
    /// <param name="speaker">The sender's position.</param>
    /// <param name="frame">The frame, including what the sender claims about its directory.</param>
    /// <returns>The reason why the receiver can know that the sender's messages do not count, or null if they count or the receiver cannot know.</returns>
    public string? OnArriving(SimulatedNode node, int speaker, SimulatedFrame frame)
    {
        int listener = node.Position;
        if (frame.Sender.Incarnation is not { } directoryIncarnation) return null;
        List<DirectoryIncarnation> seen = _incarnationsHeardFrom[listener, speaker] ??= [];
        if (seen.Count == 0 || seen[^1] != directoryIncarnation) seen.Add(directoryIncarnation);
        var kind = (MessageKind)frame.Bytes[FrameFormat.HeaderBytes];
        string? reason = FindReason(node, seen, new NodeId((uint)speaker + 1), frame.Sender.Stamp, directoryIncarnation, kind);
        if (reason is not null || ReportsLoss(kind, frame.Bytes))
            _notifiedLosses[listener, speaker] = Math.Max(_notifiedLosses[listener, speaker], directoryIncarnation.Losses);

        // A notice from a node whose messages do not count is ignored, even if it is true.
        if (reason is null && kind == MessageKind.IdentityNotice && IsInvalidatedBy(node, (IdentityNotice)Read(frame.Bytes)))
            _excludedAtConfiguration[listener] = checker.MembershipCount;
        return reason;
    }

    /// <summary>Checks a node after it has processed a frame.</summary>
    /// <param name="listener">The receiver's position.</param>
    /// <param name="node">The receiver.</param>
    /// <param name="termBefore">The receiver's term before the frame.</param>
    /// <param name="speaker">The sender's position.</param>
    /// <param name="kind">The kind of message in the frame.</param>
    /// <param name="reason">The value that <see cref="OnArriving"/> returned.</param>
    public void OnFrameProcessed(int listener, Node node, long termBefore, int speaker, MessageKind kind, string? reason)
    {
        var sender = new NodeId((uint)speaker + 1);
        if (reason is null)
        {
            if (kind is MessageKind.VoteRequest or MessageKind.VoteResponse) _acceptedVoteMessages.Add((listener, sender, node.Raft.Term, kind));
            return;
        }

        if (node.Raft.Term > termBefore)
            throw new ViolationException($"IDN {node.Id} goes from term {termBefore} to {node.Raft.Term} on a {kind} from {sender}, which {reason}");
    }

    /// <summary>Returns true if the candidate received a vote response from the voter, and had no way of knowing that it should not count.</summary>
    public bool HasTakenVote(NodeId candidate, NodeId voter, long term) =>
        _acceptedVoteMessages.Contains(((int)candidate.Value - 1, voter, term, MessageKind.VoteResponse));

    /// <summary>Checks a node's vote for a candidate.</summary>
    public void OnVote(NodeId voter, NodeId candidate, long term)
    {
        if (voter != candidate && !_acceptedVoteMessages.Contains(((int)voter.Value - 1, candidate, term, MessageKind.VoteRequest)))
            throw new ViolationException($"IDN {voter} votes for {candidate} in term {term}, although it could know that its directory is not the member's");
    }

    /// <summary>Checks that a node may serve the linearizable or lease read to which it is responding.</summary>
    public void OnServed(SimulatedNode node)
    {
        if (node.HasForeignDirectory) throw new ViolationException($"IDN {node.Id} serves more than an eventual read from the history of another cluster");
        if (_excludedAtConfiguration[node.Position] is > 0 and var count
            && !(node.HasOwnDirectory && checker.MayListDirectory(node.Id, node.Identity, count - 1)))
        {
            throw new ViolationException(
                $"IDN {node.Id} serves more than an eventual read, although it has been notified that its directory is not the member's");
        }
    }

    /// <summary>Returns true if <paramref name="listener"/> has been notified that <paramref name="loser"/> has lost data that it once held.</summary>
    public bool HasBeenNotified(NodeId listener, NodeId loser) =>
        _notifiedLosses[(int)listener.Value - 1, (int)loser.Value - 1] >= checker.DiskOf((int)loser.Value - 1).Losses;

    /// <summary>
    /// Returns true if a configuration's record of a member shows that a directory is a stale copy, in the incarnation
    /// <paramref name="directoryIncarnation"/> or in any later one.
    /// </summary>
    public bool ProvesStaleCopy(Member? named, DirectoryIncarnation directoryIncarnation) =>
        named is { } member && member.Identity == directoryIncarnation.Directory
            && _incarnations.TryGetValue((member.Identity, member.Incarnation), out DirectoryIncarnation? known)
        && !directoryIncarnation.Continues(known);

    private string? FindReason(SimulatedNode node, List<DirectoryIncarnation> seen, NodeId speaker,
        in DirectoryStamp stamp, DirectoryIncarnation directoryIncarnation, MessageKind kind)
    {
        Membership members = node.Node!.Raft.Membership;

        // A new directory does not claim to belong to any history, wherever it comes from.
        if (directoryIncarnation.IsFromOtherCluster != node.HasForeignDirectory)
            return members.History.IsFormed && !stamp.History.IsNone ? "belongs to another history" : null;
        if (directoryIncarnation.IsStaleCopy
            && (ProvesStaleCopy(members.Find(speaker), directoryIncarnation) || HasSeenLaterIncarnation(seen, directoryIncarnation)))
            return "runs on a stale copy of its directory";

        // The sender of a request may be a member that this node does not know about yet.
        bool isOther = IsResponse(kind) && members.IdentityOf(speaker) is { IsNone: false } known && known != directoryIncarnation.Directory
            && !IsKnown(speaker, directoryIncarnation.Directory);
        return isOther ? "runs on a directory other than the one that the members know" : null;
    }

    private static bool HasSeenLaterIncarnation(List<DirectoryIncarnation> seen, DirectoryIncarnation directoryIncarnation) =>
        seen.Exists(other => other.Directory == directoryIncarnation.Directory && !directoryIncarnation.Continues(other));

    private static bool IsResponse(MessageKind kind) =>
        kind is MessageKind.VoteResponse or MessageKind.PreVoteResponse or MessageKind.AppendAccepted or MessageKind.AppendRejected
            or MessageKind.HeartbeatResponse;

    /// <summary>
    /// Returns true if a notice is accurate and invalidates the node's directory: a later incarnation of it is known, or the members know the node by another
    /// directory. A delayed notice may be out of date.
    /// </summary>
    private bool IsInvalidatedBy(SimulatedNode node, in IdentityNotice notice)
    {
        NodeIdentity known = notice.Known;
        if (known != node.Identity) return !known.IsNone && !IsKnown(node.Id, node.Identity) && IsKnown(node.Id, known);
        return _incarnations.TryGetValue((known, notice.Life), out DirectoryIncarnation? directoryIncarnation)
            && !node.Truth.Past!.Continues(directoryIncarnation);
    }

    /// <summary>Returns true if the node may use this directory according to a configuration that is in effect somewhere, or may still take effect.</summary>
    private bool IsKnown(NodeId node, NodeIdentity directory)
    {
        foreach (Membership possible in checker.PossibleMemberships)
        {
            if (possible.Find(node) is { } member && (member.Identity.IsNone || member.Identity == directory)) return true;
        }

        return false;
    }

    private bool ReportsLoss(MessageKind kind, byte[] frame) =>
        kind == MessageKind.RecoveryNotice && (RecoveryNotice)Read(frame) is { Step: RecoveryStep.Request };

    private object Read(byte[] frame)
    {
        var reading = default(Reading);
        DecodeError error = _decoder.DecodePeerMessage(frame, ref reading);
        return reading.Message ?? throw new ViolationException($"WIRE a frame arrives that cannot be decoded: {error}");
    }

    private struct Reading : IPeerMessageHandler
    {
        public object? Message { get; private set; }

        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage> => Message = message;
    }
}
