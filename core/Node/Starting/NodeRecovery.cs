using System.ComponentModel;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>What a node finds in its storage when it starts: the newest sound snapshot, the log behind it, term and vote.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeRecovery
{
    /// <summary>The ways out for a data directory that no peer can repair, the one that loses least first. It continues a sentence.</summary>
    internal const string WaysOut =
        "keep the data directory, and restore into a new one. If the cluster has an archive (backup.to), 'dengine snapshot restore --from ARCHIVE' "
        + "loses the least data: usually only the last few seconds. Otherwise, 'dengine snapshot restore FILE' restores a backup. As a last resort, "
        + "'dengine snapshot save FILE --data-dir DIR --salvage' creates a backup of the data that is still readable, and lists what is lost.";

    private NodeRecovery()
    {
    }

    public required HardState HardState { get; init; }

    public required RaftLog Log { get; init; }

    /// <summary>None: there is no snapshot.</summary>
    public required SnapshotId Snapshot { get; init; }

    /// <summary>What the snapshot holds; null without one.</summary>
    public required SnapshotRestore? Restore { get; init; }

    /// <summary>
    /// The history that storage belongs to before a cluster is formed with it: that of the backup which it was restored from. None: it is empty, or the
    /// configuration of its members says which.
    /// </summary>
    public HistoryId History => Restore is not { Membership: null } ? HistoryId.None : Restore.Origin.IsNone ? HistoryId.OfBackup(Snapshot) : Restore.Origin;

    /// <summary>The members, as storage knows them; null: it belongs to no cluster yet.</summary>
    public Membership? Members
    {
        get
        {
            for (long index = Log.LastIndex; index > Log.Base.Index; index--)
            {
                if (Log[index] is { Kind: EntryKind.Membership } entry) return MembershipFormat.TryRead(entry.Payload.Span);
            }

            return Restore?.Membership;
        }
    }

    /// <summary>The feature level that a program must know to go on with this.</summary>
    internal FeatureLevel Level => Members?.Level ?? Restore?.BackupLevel ?? FeatureLevel.None;

    /// <summary>What the log's storage has to say; with what a damaged snapshot adds to it.</summary>
    public required LogRecovery Storage { get; init; }

    private IImageFiles? ImageFiles { get; init; }

    /// <summary>What a node starts from that goes on with this.</summary>
    /// <param name="id">The node.</param>
    /// <param name="members">The nodes that form the cluster, where neither the log nor the snapshot names the members.</param>
    /// <param name="options">As everything was read with.</param>
    /// <param name="stateMachine">As everything was read with.</param>
    /// <param name="directory">The directory in its present life, whatever history it belongs to.</param>
    /// <exception cref="InvalidDataException">The data is of a feature level above the one that the options know (Z14).</exception>
    public NodeStart Begin(NodeId id, Membership members, NodeOptions options, IStateMachine stateMachine, in DirectoryStamp directory)
    {
        FeatureLevel needed = (Storage.Pieces ?? []).SelectMany(piece => piece).Select(entry => entry.Stamp.Level).Append(Level).Max();
        if (needed > options.Raft.KnownLevel) throw new InvalidDataException(needed.Refusal("The data directory", options.Raft.KnownLevel));
        return new(
            id, members, options, HardState, Log, stateMachine, Snapshot, Restore, Storage.Recovery, Storage.Pieces, Storage.MayBeFilled,
            directory with { History = History }, Storage.Committed)
        { ImageFiles = ImageFiles };
    }

    /// <summary>
    /// Reads everything; blocks. A log that a snapshot has overtaken is cut, and a damaged snapshot is set aside, durably, before this returns. A snapshot that
    /// an earlier start has set aside is taken back if it can be read again, and the node has got nothing better since.
    /// </summary>
    /// <param name="log">Not opened yet.</param>
    /// <param name="snapshots">Not opened yet.</param>
    /// <param name="stateMachine">What the node is to be started with.</param>
    /// <param name="sessions">What the node is to be started with.</param>
    /// <param name="isOnlyVoter">No other node can give back what is cut, so a start that would cut its log for a lost snapshot is refused.</param>
    /// <exception cref="StorageDamagedException">
    /// Something that was durable once cannot be read, and the node cannot know what it has promised; or the only voter misses its snapshot.
    /// </exception>
    /// <exception cref="InvalidDataException">The snapshot is of another version, or of a cluster with other session options.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    public static NodeRecovery Read(
        ILogStorage log, ISnapshotStorage snapshots, IStateMachine stateMachine, SessionOptions sessions, bool isOnlyVoter = false) =>
        Read(new StartReader(log, snapshots, stateMachine, sessions), log, snapshots, isOnlyVoter);

    /// <summary>The same, with a reader that the caller has made for this log and these snapshots.</summary>
    internal static NodeRecovery Read(StartReader reader, ILogStorage log, ISnapshotStorage snapshots, bool isOnlyVoter)
    {
        try
        {
            return ReadAll(reader, log, snapshots, isOnlyVoter);
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            throw new IOException(
                $"{failure.Message} No data was discarded. Check the disk and the file's permissions, and restart the node. If the disk keeps failing "
                + $"and the other members have a leader, replace this member (docs/operating/recovery.md). If no other node has the data, {WaysOut}",
                failure);
        }
    }

    private static NodeRecovery ReadAll(StartReader reader, ILogStorage log, ISnapshotStorage snapshots, bool isOnlyVoter)
    {
        StartFacts facts = reader.Read();

        StartVerdict verdict = StartVerdict.Of(facts);
        if (isOnlyVoter && verdict.IsSnapshotLost && verdict.DiscardsEntries) throw Refusal(verdict.SnapshotDamage, reader.Restore);

        StartWriter.Write(log, snapshots, facts, verdict);
        return new NodeRecovery
        {
            HardState = verdict.HardState,
            Log = verdict.Log,
            Snapshot = facts.Snapshot,
            Restore = reader.Restore,
            Storage = verdict.Storage,
            ImageFiles = (snapshots as IKeepsImages)?.ImageFiles,
        };
    }

    /// <summary>There may be a sound copy of the file, and a start that went on would cut the log for good (D10).</summary>
    private static StorageDamagedException Refusal(string damage, SnapshotRestore? older)
    {
        older?.Dispose();
        return new StorageDamagedException(
            $"{damage}. This node is the only voter, and its log cannot be used without that snapshot. No log entry was changed. Restore an intact copy of "
            + "the snapshot-*.snap file, or of the page file named in this message, and restart the node. If the cluster has since gained other voters, "
            + "list them in cluster.initial_cluster instead, and the node will get the data from them. "
            + $"If there is no copy, {WaysOut} See \"If a node refuses to start\" in docs/operating/recovery.md.");
    }
}
