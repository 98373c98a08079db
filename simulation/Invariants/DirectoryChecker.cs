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
/// Judges which nodes are listened to (Z4, Z6): a node on an older image of its directory, on another directory than the members know, or on that of another
/// cluster raises no term, has no vote that counts and gets none, and serves nothing but eventual reads. Not before the one that is asked can know: it has
/// heard a later life of that directory since it started, or its log names one. What is true of a directory the simulator knows; no node is asked.
/// </summary>
internal sealed class DirectoryChecker(SafetyChecker checker, int nodeCount)
{
    private readonly Dictionary<(NodeIdentity Directory, Incarnation Incarnation), DirectoryPast> _lives = [];
    private readonly List<DirectoryPast>[,] _heard = new List<DirectoryPast>[nodeCount, nodeCount];
    private readonly int[,] _told = new int[nodeCount, nodeCount];

    /// <summary>How many configurations there were when a node was last told that it is none of the members; 0: it has not been.</summary>
    private readonly int[] _toldOff = new int[nodeCount];
    private readonly HashSet<(int Listener, NodeId Speaker, long Term, MessageKind Kind)> _taken = [];
    private readonly MessageDecoder _decoder = new();

    /// <summary>A node begins a life; it remembers nothing of what others have said.</summary>
    /// <param name="position">Of the node.</param>
    /// <param name="truth">What is true of its directory.</param>
    /// <param name="incarnation">What the node calls the life.</param>
    /// <param name="losses">How often its disk has lost something.</param>
    public DirectoryPast OnStarted(int position, DirectoryTruth truth, Incarnation incarnation, int losses)
    {
        for (int speaker = 0; speaker < nodeCount; speaker++)
        {
            _heard[position, speaker]?.Clear();
            _told[position, speaker] = 0;
        }

        _toldOff[position] = 0;
        var life = new DirectoryPast(truth.Identity, incarnation, truth.Past)
        {
            IsOlderImage = truth.IsOlderImage,
            IsEstranged = truth.Home.Checker != checker,
            Losses = losses,
        };
        _lives[(truth.Identity, incarnation)] = life;
        return life;
    }

    /// <summary>A frame is about to reach a node.</summary>
    /// <param name="node">Which.</param>
    /// <param name="speaker">The sender's position.</param>
    /// <param name="frame">What it has sent, and said of its directory.</param>
    /// <returns>Why the node can know that the sender's word does not count; null: it cannot, or it does.</returns>
    public string? OnArriving(SimulatedNode node, int speaker, SimulatedFrame frame)
    {
        int listener = node.Position;
        if (frame.Sender.Life is not { } life) return null;
        List<DirectoryPast> heard = _heard[listener, speaker] ??= [];
        if (heard.Count == 0 || heard[^1] != life) heard.Add(life);
        var kind = (MessageKind)frame.Bytes[FrameFormat.HeaderBytes];
        string? reason = FindReason(node, heard, new NodeId((uint)speaker + 1), frame.Sender.Stamp, life, kind);
        if (reason is not null || TellsLoss(kind, frame.Bytes)) _told[listener, speaker] = Math.Max(_told[listener, speaker], life.Losses);

        // What a node says that does not count is not listened to, be it true.
        if (reason is null && kind == MessageKind.IdentityNotice && IsToldOff(node, (IdentityNotice)Read(frame.Bytes)))
            _toldOff[listener] = checker.MembershipCount;
        return reason;
    }

    /// <summary>The node has taken the frame in.</summary>
    /// <param name="listener">Its position.</param>
    /// <param name="node">The node.</param>
    /// <param name="termBefore">Its term before.</param>
    /// <param name="speaker">The sender's position.</param>
    /// <param name="kind">Of the frame.</param>
    /// <param name="reason">What <see cref="OnArriving"/> has said.</param>
    public void OnTaken(int listener, Node node, long termBefore, int speaker, MessageKind kind, string? reason)
    {
        var sender = new NodeId((uint)speaker + 1);
        if (reason is null)
        {
            if (kind is MessageKind.VoteRequest or MessageKind.VoteResponse) _taken.Add((listener, sender, node.Raft.Term, kind));
            return;
        }

        if (node.Raft.Term > termBefore)
            throw new ViolationException($"IDN {node.Id} goes from term {termBefore} to {node.Raft.Term} by a {kind} of {sender}, which {reason}");
    }

    /// <summary>Whether a vote has come to a candidate from a node of which it did not know better.</summary>
    public bool HasTakenVote(NodeId candidate, NodeId voter, long term) =>
        _taken.Contains(((int)candidate.Value - 1, voter, term, MessageKind.VoteResponse));

    /// <summary>A node votes for a candidate.</summary>
    public void OnVote(NodeId voter, NodeId candidate, long term)
    {
        if (voter != candidate && !_taken.Contains(((int)voter.Value - 1, candidate, term, MessageKind.VoteRequest)))
            throw new ViolationException($"IDN {voter} votes for {candidate} in term {term}, and can know that its directory is not the member's");
    }

    /// <summary>A node answers a linearizable or a lease read.</summary>
    public void OnServed(SimulatedNode node)
    {
        if (node.IsEstranged) throw new ViolationException($"IDN {node.Id} serves more than an eventual read from the history of another cluster");
        if (_toldOff[node.Position] is > 0 and var count && !(node.HasOwnDirectory && checker.MayMean(node.Id, node.Identity, count - 1)))
            throw new ViolationException($"IDN {node.Id} serves more than an eventual read, and has been told that its directory is not the member's");
    }

    /// <summary>Whether a node has been told that another one has lost what it once held.</summary>
    public bool HasBeenTold(NodeId listener, NodeId loser) =>
        _told[(int)listener.Value - 1, (int)loser.Value - 1] >= checker.DiskOf((int)loser.Value - 1).Losses;

    /// <summary>Whether what a configuration says of a member shows that a directory in this life, or in any after it, is an older image.</summary>
    public bool Knows(Member? named, DirectoryPast life) =>
        named is { } member && member.Identity == life.Directory && _lives.TryGetValue((member.Identity, member.Incarnation), out DirectoryPast? known)
        && !life.Continues(known);

    private string? FindReason(SimulatedNode node, List<DirectoryPast> heard, NodeId speaker, in DirectoryStamp said, DirectoryPast life, MessageKind kind)
    {
        Membership members = node.Node!.Raft.Membership;

        // A new directory says of none that it belongs to it, wherever it comes from.
        if (life.IsEstranged != node.IsEstranged) return members.History.IsFormed && !said.History.IsNone ? "belongs to another history" : null;
        if (life.IsOlderImage && (Knows(members.Find(speaker), life) || HasHeardLater(heard, life))) return "runs on an older image of its directory";

        // The node that asks may be a member that this node does not know of yet.
        bool isOther = IsAnswer(kind) && members.IdentityOf(speaker) is { IsNone: false } known && known != life.Directory
            && !IsKnown(speaker, life.Directory);
        return isOther ? "runs on another directory than the members know" : null;
    }

    private static bool HasHeardLater(List<DirectoryPast> heard, DirectoryPast life) =>
        heard.Exists(other => other.Directory == life.Directory && !life.Continues(other));

    private static bool IsAnswer(MessageKind kind) =>
        kind is MessageKind.VoteResponse or MessageKind.PreVoteResponse or MessageKind.AppendAccepted or MessageKind.AppendRejected
            or MessageKind.HeartbeatResponse;

    /// <summary>
    /// What a node is told is true, and is against its directory: a later life of it is known, or the members know the node by another one. A late notice may
    /// speak of what has been.
    /// </summary>
    private bool IsToldOff(SimulatedNode node, in IdentityNotice notice)
    {
        NodeIdentity known = notice.Known;
        if (known != node.Identity) return !known.IsNone && !IsKnown(node.Id, node.Identity) && IsKnown(node.Id, known);
        return _lives.TryGetValue((known, notice.Life), out DirectoryPast? life) && !node.Truth.Past!.Continues(life);
    }

    /// <summary>In a configuration that is in effect somewhere, or may yet be.</summary>
    private bool IsKnown(NodeId node, NodeIdentity directory)
    {
        foreach (Membership possible in checker.PossibleMemberships)
        {
            if (possible.Find(node) is { } member && (member.Identity.IsNone || member.Identity == directory)) return true;
        }

        return false;
    }

    private bool TellsLoss(MessageKind kind, byte[] frame) =>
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
