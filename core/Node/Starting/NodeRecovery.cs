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

/// <summary>What a node finds in its storage at startup: the newest intact snapshot, the log after it, and the term and vote.</summary>
internal sealed record NodeRecovery
{
    /// <summary>
    /// The options for a data directory that no peer can repair, starting with the one that loses the least data. The text continues a sentence.
    /// </summary>
    internal const string RestoreAdvice =
        "keep the data directory, and restore into a new one. If the cluster has an archive (backup.to), 'dengine snapshot restore --from ARCHIVE' "
        + "loses the least data: usually only the last few seconds. Otherwise, 'dengine snapshot restore FILE' restores a backup. As a last resort, "
        + "'dengine snapshot save FILE --data-dir DIR --salvage' creates a backup of the data that is still readable, and lists what is lost.";

    private NodeRecovery()
    {
    }

    public required HardState HardState { get; init; }

    public required RaftLog Log { get; init; }

    /// <summary>The snapshot's ID, which is none if there is no snapshot.</summary>
    public required SnapshotId Snapshot { get; init; }

    /// <summary>The contents of the snapshot, or null if there is no snapshot.</summary>
    public required SnapshotRestore? Restore { get; init; }

    /// <summary>
    /// The lineage that the storage belongs to before a cluster is formed with it, which is that of the backup it was restored from. It is none if the storage
    /// is empty, or if its membership configuration determines the lineage.
    /// </summary>
    public HistoryId History => Restore is not { Membership: null } ? HistoryId.None : Restore.Origin.IsNone ? HistoryId.OfBackup(Snapshot) : Restore.Origin;

    /// <summary>The membership that is recorded in storage, or null if the storage belongs to no cluster yet.</summary>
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

    /// <summary>The feature level that a release must support to continue with this data.</summary>
    internal FeatureLevel Level => Members?.Level ?? Restore?.BackupLevel ?? FeatureLevel.None;

    /// <summary>What the log storage found at startup, combined with the effects of a corrupted snapshot.</summary>
    public required LogRecovery Storage { get; init; }

    private IImageFiles? ImageFiles { get; init; }

    /// <summary>Creates the <see cref="NodeStart"/> for a node that continues with this data.</summary>
    /// <param name="id">The node.</param>
    /// <param name="members">The nodes that form the cluster, where neither the log nor the snapshot names the members.</param>
    /// <param name="options">The options with which the data was read.</param>
    /// <param name="stateMachine">The state machine with which the data was read.</param>
    /// <param name="directory">The stamp of the directory in its current incarnation. Its lineage is ignored.</param>
    /// <exception cref="InvalidDataException">The data has a feature level above the one that the options support (Z14).</exception>
    public NodeStart Begin(NodeId id, Membership members, NodeOptions options, IStateMachine stateMachine, in DirectoryStamp directory)
    {
        FeatureLevel needed = (Storage.Pieces ?? []).SelectMany(piece => piece).Select(entry => entry.Stamp.Level).Append(Level).Max();
        if (needed > options.Raft.KnownLevel) throw new InvalidDataException(needed.UnsupportedMessage("The data directory", options.Raft.KnownLevel));
        return new(
            id, members, options, HardState, Log, stateMachine, Snapshot, Restore, Storage.Recovery, Storage.Pieces, Storage.MayBeFilled,
            directory with { History = History }, Storage.Committed)
        { ImageFiles = ImageFiles };
    }

    /// <summary>
    /// Reads the snapshots and the log, blocking until it is done. Before it returns, it durably truncates a log that a snapshot has superseded, and sets a
    /// corrupted snapshot aside. A snapshot that an earlier startup set aside is reinstated if it can be read again and the node has received nothing better
    /// since.
    /// </summary>
    /// <param name="log">The log storage, which must not be open yet.</param>
    /// <param name="snapshots">The snapshot storage, which must not be open yet.</param>
    /// <param name="stateMachine">The state machine that the node will be started with.</param>
    /// <param name="sessions">The session options that the node will be started with.</param>
    /// <param name="isOnlyVoter">
    /// Whether this node is the only voter. No other node can then restore truncated entries, so startup fails instead of truncating the log because of a lost
    /// snapshot.
    /// </param>
    /// <exception cref="StorageDamagedException">
    /// Data that was once durable cannot be read, so the node cannot know its votes and acknowledgments, or the only voter has lost its snapshot.
    /// </exception>
    /// <exception cref="InvalidDataException">The snapshot has a different version, or comes from a cluster with different session options.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    public static NodeRecovery Read(
        ILogStorage log, ISnapshotStorage snapshots, IStateMachine stateMachine, SessionOptions sessions, bool isOnlyVoter = false) =>
        Read(new StartReader(log, snapshots, stateMachine, sessions), log, snapshots, isOnlyVoter);

    /// <summary>Reads the snapshots and the log with a reader that the caller has created for them.</summary>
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
                + $"and the other members have a leader, replace this member (docs/operating/recovery.md). If no other node has the data, {RestoreAdvice}",
                failure);
        }
    }

    private static NodeRecovery ReadAll(StartReader reader, ILogStorage log, ISnapshotStorage snapshots, bool isOnlyVoter)
    {
        StartFacts facts = reader.Read();

        StartupPlan plan = StartupPlan.Of(facts);
        if (isOnlyVoter && plan.IsSnapshotLost && plan.DiscardsEntries) throw Rejection(plan.SnapshotCorruption, reader.Restore);

        StartWriter.Write(log, snapshots, facts, plan);
        return new NodeRecovery
        {
            HardState = plan.HardState,
            Log = plan.Log,
            Snapshot = facts.Snapshot,
            Restore = reader.Restore,
            Storage = plan.Storage,
            ImageFiles = (snapshots as IImageFileProvider)?.ImageFiles,
        };
    }

    /// <summary>
    /// Creates the exception that stops the only voter from starting without its snapshot. An intact copy of the file may exist, and continuing would truncate
    /// the log permanently (D10).
    /// </summary>
    private static StorageDamagedException Rejection(string corruption, SnapshotRestore? older)
    {
        older?.Dispose();
        return new StorageDamagedException(
            $"{corruption}. This node is the only voter, and its log cannot be used without that snapshot. No log entry was changed. Restore an intact copy of "
            + "the snapshot-*.snap file, or of the page file named in this message, and restart the node. If the cluster has since gained other voters, "
            + "list them in cluster.initial_cluster instead, and the node will get the data from them. "
            + $"If there is no copy, {RestoreAdvice} See \"If a node refuses to start\" in docs/operating/recovery.md.");
    }
}
