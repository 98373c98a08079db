using System.Runtime.InteropServices;
using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Identity;

/// <summary>The decision on an incoming frame, based on its sender's directory stamp.</summary>
internal enum SenderCheckResult : byte
{
    /// <summary>The frame is processed.</summary>
    Admitted = 0,

    /// <summary>The sender's log belongs to another cluster history, so nothing in the frame concerns this cluster (Z6).</summary>
    OtherHistory = 1,

    /// <summary>A later incarnation of the sender's data directory is known. The frame was delayed, or comes from a stale copy of the directory.</summary>
    EarlierIncarnation = 2,

    /// <summary>
    /// The frame is of a kind that only a member may send, such as a response to a leader or a candidate, but the cluster knows the sender by another
    /// data directory (Z4).
    /// </summary>
    OtherDirectory = 3,

    /// <summary>
    /// The frame comes from a new incarnation of the sender's data directory, but the previous one may still be running. The sender may be a copy that was
    /// started elsewhere.
    /// </summary>
    PreviousIncarnationRunning = 4,
}

/// <summary>
/// Admits or rejects each frame before its content is read, based on the sender's stamp, which names its data directory, its incarnation (one startup
/// on that directory) and its cluster history. It also remembers each peer's newest incarnation. A rejected frame is equivalent to a lost message,
/// which Raft tolerates, so the gate may wrongly reject a frame but must never wrongly admit one. A new incarnation is admitted immediately if it
/// responds at the peer's address. It is not admitted while another one responds there, because it is then a copy that runs elsewhere. If nothing
/// responds there, it is admitted only after the previous incarnation has fallen silent.
/// </summary>
/// <param name="silence">How long the previous incarnation must have been silent before a new one is admitted.</param>
internal sealed class PeerGate(TimeSpan silence)
{
    private readonly Dictionary<NodeId, PeerInfo> _peers = [];
    private readonly Dictionary<NodeId, Rejections> _rejected = [];

    /// <summary>A counter that rises whenever any peer's directory stamp changes.</summary>
    public int Changes { get; private set; }

    /// <summary>Decides whether a frame is admitted, and records the sender's stamp unless its history or its incarnation is rejected.</summary>
    /// <param name="from">The sender's id.</param>
    /// <param name="sender">The sender's directory stamp.</param>
    /// <param name="own">The receiver's directory stamp.</param>
    /// <param name="member">The sender's record in the receiver's configuration, or the default if it is not a member.</param>
    /// <param name="isResponse">See <see cref="MessageKinds.RequiresMemberSender"/>.</param>
    /// <param name="responding">The incarnation that currently responds at the peer's address, or none if that is unknown.</param>
    /// <param name="hasLeader">
    /// Whether the receiver follows a leader. The leader records each incarnation that it admits in the log, so the receiver waits for that entry instead of
    /// relying on silence.
    /// </param>
    /// <param name="now">The time of arrival.</param>
    public SenderCheckResult CheckSender(
        NodeId from, in DirectoryStamp sender, in DirectoryStamp own, in Member member, bool isResponse, Incarnation responding, bool hasLeader, TimeSpan now)
    {
        if (own.Directory.IsNone || sender.Directory.IsNone) return SenderCheckResult.Admitted;
        if (!own.History.IsRelatedTo(sender.History)) return SenderCheckResult.OtherHistory;
        PeerInfo info = InfoOf(from);
        bool isKnownDirectory = info.Stamp.Directory == sender.Directory;
        if (isKnownDirectory && !sender.Continues(info.Stamp.Incarnation)) return SenderCheckResult.EarlierIncarnation;
        NodeIdentity known = member.Identity;
        Incarnation logged = known == sender.Directory ? member.Incarnation : Incarnation.None;
        if (!sender.Continues(logged)) return SenderCheckResult.EarlierIncarnation;
        bool isNew = sender.Incarnation != logged && !(isKnownDirectory && sender.Incarnation == info.Stamp.Incarnation);
        if (isNew && sender.Incarnation != responding)
        {
            bool mayBeRunning = isKnownDirectory && (now - info.At < silence || hasLeader);
            if (mayBeRunning || !responding.IsNone) return SenderCheckResult.PreviousIncarnationRunning;
        }

        info.At = now;
        info.AskedAt = null;
        info.Next = default;
        if (info.Stamp != sender) (info.Stamp, Changes) = (sender, Changes + 1);
        return isResponse && !known.IsNone && known != sender.Directory ? SenderCheckResult.OtherDirectory : SenderCheckResult.Admitted;
    }

    /// <summary>Records a peer's new incarnation that is not admitted yet. Returns false if it was already recorded.</summary>
    public bool TryRecordNextIncarnation(NodeId from, in DirectoryStamp sender)
    {
        PeerInfo info = InfoOf(from);
        if (info.Next == sender.Incarnation) return false;
        info.Next = sender.Incarnation;
        return true;
    }

    /// <summary>
    /// Whether a peer's data directory has been rolled back or copied: the sender's incarnation is neither the last one that was seen nor one of its
    /// predecessors. Call it for a rejected frame, before <see cref="RecordRejection"/>. It returns true only for the first frame of such an incarnation.
    /// </summary>
    public bool IsNewFork(NodeId from, in DirectoryStamp sender) =>
        _peers.TryGetValue(from, out PeerInfo? info) && info.Stamp.Directory == sender.Directory && !info.Stamp.Continues(sender.Incarnation)
        && !(_rejected.TryGetValue(from, out Rejections rejections) && rejections.Sender == sender);

    /// <summary>Records a rejected frame. Returns true once, when frames with this stamp have been rejected for <paramref name="time"/>.</summary>
    public bool RecordRejection(NodeId from, in DirectoryStamp sender, TimeSpan now, TimeSpan time)
    {
        ref Rejections rejections = ref CollectionsMarshal.GetValueRefOrAddDefault(_rejected, from, out _);
        if (rejections.Sender != sender) rejections = new Rejections(sender, now, now, IsReported: false);
        rejections = rejections with { Latest = now };
        if (rejections.IsReported || now - rejections.Since < time) return false;
        rejections = rejections with { IsReported = true };
        return true;
    }

    /// <summary>
    /// Whether frames from a stale copy of a peer's data directory have been rejected for a long time, and were still being rejected after
    /// <paramref name="since"/>.
    /// </summary>
    public bool IsStaleCopy(NodeId peer, TimeSpan since) =>
        _rejected.TryGetValue(peer, out Rejections rejections) && rejections.IsReported && rejections.Latest > since;

    /// <summary>Returns the newest admitted incarnation of a peer's data directory, or none if the peer was last seen on another directory.</summary>
    public Incarnation IncarnationOf(NodeId peer, NodeIdentity directory) =>
        _peers.TryGetValue(peer, out PeerInfo? info) && info.Stamp.Directory == directory ? info.Stamp.Incarnation : Incarnation.None;

    /// <summary>Returns the latest directory stamp that <see cref="CheckSender"/> has recorded for a peer, or the default if there is none.</summary>
    public ref readonly DirectoryStamp StampOf(NodeId peer) => ref InfoOf(peer).Stamp;

    /// <summary>Records that a peer has been sent a request to which it must respond.</summary>
    public void OnAsked(NodeId peer, TimeSpan now) => InfoOf(peer).AskedAt ??= now;

    public bool IsSilent(NodeId peer, TimeSpan askedBefore) => InfoOf(peer).AskedAt < askedBefore;

    private PeerInfo InfoOf(NodeId peer) => CollectionsMarshal.GetValueRefOrAddDefault(_peers, peer, out _) ??= new PeerInfo();

    private sealed class PeerInfo
    {
        /// <summary>The peer's latest directory stamp.</summary>
        public DirectoryStamp Stamp;

        /// <summary>When the latest frame with that stamp arrived.</summary>
        public TimeSpan At;

        /// <summary>When the peer was first sent a request after that frame, or null if it has not been.</summary>
        public TimeSpan? AskedAt;

        /// <summary>A newer incarnation that has been seen since that frame, and is not admitted yet.</summary>
        public Incarnation Next;
    }

    private readonly record struct Rejections(DirectoryStamp Sender, TimeSpan Since, TimeSpan Latest, bool IsReported);
}
