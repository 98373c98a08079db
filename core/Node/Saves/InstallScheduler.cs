using DEngine.Core.Memory;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// Decides when the state of a snapshot from the leader is built, so that the heap never holds two large stores (S3).
/// <para>
/// A small store keeps serving reads during the build. A large one is released first, and the node applies nothing until it has a store again. The build can
/// fail, and Raft can reject its result. So the store is released only when the node's own snapshot ends at the applied index, and is reloaded from that
/// snapshot unless the leader's is installed. That also means that no save is running, which would keep the old store in memory.
/// </para>
/// </summary>
internal sealed class InstallScheduler(RaftNode raft, Applier applier, IStore store, MemoryBudgetCheck memory, SaveScheduler saves, ISnapshotPort port)
{
    /// <summary>The snapshot that has been received completely and has not been built yet, if any.</summary>
    private SnapshotId _arrived;

    /// <summary>The node's own snapshot when the last build began.</summary>
    private SnapshotId _own;
    private bool _isBuilding;
    private bool _isReloading;

    /// <summary>
    /// Whether the store is too large to stay in memory during a build, and can be reloaded. One with corrupted pages cannot. A node that is recovering from
    /// corruption must not save either, because a save deletes files that may be the last copy.
    /// </summary>
    public bool ReleasesStore => store.Engine.Header.HasHistory && !raft.Resources.IsStateCorrupted && raft.Recovery != RecoveryReason.Damaged
        && StoreBytes > KeptStoreBytes;

    private long StoreBytes
    {
        get
        {
            StoreSize size = store.Engine.Size + store.Engine.Keys.HistorySize;
            return memory.Budget?.BytesOf(size) ?? size.IndexBytes;
        }
    }

    /// <summary>The <see cref="MemoryBudget.KeptStoreBytes"/>, unless the simulator has lowered it. A node without a budget has no limit.</summary>
    private long? KeptStoreBytes =>
        store.Engine.Limits.Of(StepLimit.KeptStoreBytes, int.MaxValue) is < int.MaxValue and var lowered ? lowered : memory.Budget?.KeptStoreBytes;

    private bool IsSaved => !saves.IsSaving && raft.Snapshot.Last == applier.Applied;

    /// <summary>
    /// Returns a request to store a chunk, modified so that this scheduler decides when the build starts. A witness's request is unchanged, because a witness
    /// has no store to release.
    /// </summary>
    public SnapshotRequest.Store DeferBuild(SnapshotRequest.Store chunk) =>
        KeptStoreBytes is null || chunk.MayLackData ? chunk : chunk with { DefersBuild = true };

    public void OnStored(SnapshotResult.Stored stored, TimeSpan now)
    {
        if (_isBuilding) return;
        _arrived = stored.AwaitsBuild ? stored.Snapshot : default;

        // The save runs during the transfer, so that it seldom delays the build.
        bool isIdle = applier.AppliedIndex == raft.CommitIndex;
        if (isIdle && !stored.IsFull && ReleasesStore && IsNeeded(stored.Snapshot) && !IsSaved) _ = saves.TrySaveBeforeInstall(now);
    }

    /// <summary>Starts the build of a snapshot that has arrived, as soon as there is memory for it. Call it at the end of a pass.</summary>
    public void Tick(TimeSpan now)
    {
        if (_arrived.IsNone || _isReloading) return;
        if (ReleasesStore)
        {
            if (!IsNeeded(_arrived))
            {
                _arrived = default;
                return;
            }

            // If the node cannot save, it builds next to its store: a full disk may need this very snapshot to free space.
            if (IsSaved) store.Release();
            else if (saves.TrySaveBeforeInstall(now)) return;
        }

        port.Submit(new SnapshotRequest.Build(_arrived));
        (_arrived, _own, _isBuilding) = (default, raft.Snapshot, true);
    }

    public void OnBuildEnded()
    {
        _isBuilding = false;
        ReloadIfReleased();
    }

    /// <summary>Reloads a released store. The request goes ahead of Raft's requests of this pass, which may delete the node's own snapshot.</summary>
    public void ReloadIfReleased()
    {
        if (!store.Engine.IsReleased || _isReloading) return;
        _isReloading = true;
        port.Submit(new ReloadRequest(_own, applier.BeginStoreRestore));
    }

    public void OnReloaded(SnapshotRestore restore)
    {
        _isReloading = false;
        if (store.Engine.IsReleased) applier.RestoreStore(restore);
        else restore.Dispose();
    }

    private bool IsNeeded(SnapshotId snapshot) => snapshot.Last.Index > raft.CommitIndex && !raft.IsLeader && raft.BelongsToLog(snapshot);
}
