using DEngine.Archive;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Directories;
using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Messages;
using DEngine.Runtime.EventLoop;
using DEngine.Storage.Backups;
using DEngine.Storage.Directories;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;

namespace DEngine;

public sealed partial class EmbeddedEngine
{
    /// <summary>Each holds on to every value that is overwritten while it lasts (S3).</summary>
    private const int BackupsMax = 2;

    private const string DamagedBackupAdvice =
        $"The node's log names the key. If no other node has the data, put a sound copy of the file back; or {Core.Nodes.PageAdvice.ToGiveUpValue}; or restore the "
        + "newest backup with 'dengine snapshot restore'.";

    private static readonly TimeSpan BackupPatience = TimeSpan.FromSeconds(30);

    private int _backups;

    /// <summary>Null: the node has no <c>backup.to</c>.</summary>
    internal NodeArchive? Archive { get; }

    /// <summary>
    /// Writes everything replicated, sessions included, as of one entry: a backup. It has every write that was acknowledged, at any node, before this was
    /// called, unless less is asked for. The node goes on meanwhile. The format is that of docs/internals/snapshot-format.md; <c>dengine snapshot restore</c> reads it.
    /// </summary>
    /// <param name="destination">Stays the caller's. What has come there is whole only when this has returned.</param>
    /// <param name="consistency">What it may rely on. <see cref="ReadConsistency.Eventual"/>: what this node has applied, also where no leader can be elected
    /// any more.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>Index of the last entry whose effect is in it.</returns>
    /// <exception cref="NoLeaderException">No leader could confirm what is up to date.</exception>
    /// <exception cref="NotReadyException">The node is stopping or has stopped, its state is in doubt, or it has applied nothing.</exception>
    /// <exception cref="OverloadedException">Two backups are being written already, or one of a store that fills the memory.</exception>
    /// <exception cref="IOException">A value turns out to be damaged on this node's disk. The message names the file.</exception>
    public Task<long> WriteSnapshotAsync(
        Stream destination, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        WriteSnapshotAsync(by: null, destination, consistency, cancellationToken);

    internal async Task<long> WriteSnapshotAsync(Administrator? by, Stream destination, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(destination);
        try
        {
            int backups = Interlocked.Increment(ref _backups);
            if (backups > BackupsMax) throw new OverloadedException($"This node is writing {BackupsMax} backups already. Ask again later, or another node.");

            // Under overwrites each backup comes to hold a state of its own.
            bool isAnotherRunning = backups > 1 || Archive is { Archiver.HoldsCapture: true };
            if (isAnotherRunning && 2 * _loop.Counters[NodeNumber.MemoryDataBytes] > _loop.Counters[NodeNumber.MemoryDataLimitBytes])
                throw new OverloadedException("This node is writing a backup already, and its memory has no room for another. Ask again later, or another node.");
            return await WriteCaptureAsync(by, destination, consistency, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _backups);
        }
    }

    private async Task<long> WriteCaptureAsync(Administrator? by, Stream destination, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        _ = await Service.ConfirmAsync(consistency, cancellationToken).ConfigureAwait(false);

        // Once bytes have left, a failure has no status of its own over HTTP.
        if (_loop.Counters[NodeNumber.PagesDamaged] != 0)
            throw new NotReadyException("A value in this node's pages is damaged, so it can make no backup. Its log says more. Ask another node.");
        using SnapshotCapture capture = await CaptureAsync(by, cancellationToken).ConfigureAwait(false);
        if (capture.Last.Index == 0)
        {
            throw new NotReadyException(
                "This node has applied nothing, so there is nothing to save: it is new, or does not know yet which entries of its log are committed. Ask another node, or "
                + "stop this one and save its directory (dengine snapshot save FILE --data-dir DIR).");
        }

        var writer = new BackupWriter(capture);
        try
        {
            while (NextOf(writer) is { IsEmpty: false } bytes) await destination.WriteAsync(bytes, cancellationToken).ConfigureAwait(false);
        }
        catch (CaptureFailedException)
        {
            // The node's own snapshot fails likewise, and halts that state machine. The next backup then does without its code.
            _ = await AskLoopAsync(static (node, _) => node.SaveSnapshot(), CancellationToken.None).ConfigureAwait(false);
            throw;
        }

        await destination.FlushAsync(cancellationToken).ConfigureAwait(false);
        return capture.Last.Index;
    }

    private async Task<SnapshotCapture> CaptureAsync(Administrator? by, CancellationToken cancellationToken)
    {
        for (TimeSpan began = _clock.Now; _clock.Now - began < BackupPatience; await Task.Delay(MachinePause, cancellationToken).ConfigureAwait(false))
        {
            // Not cancelled: a capture that no caller takes would keep old values for good.
            if (await AskLoopAsync(by, static (node, _) => node.CanCapture ? node.Capture() : null, CancellationToken.None).ConfigureAwait(false) is { } capture)
                return capture;
        }

        throw new NotReadyException("A state machine has halted, and this node has not read its last good state from the disk yet. Ask again, or another node.");
    }

    /// <summary>Makes the data directory of one node of a new cluster from a backup. Do it for each node but witnesses, before they start.</summary>
    /// <param name="backup">Read to its end; stays the caller's. A copy is kept in the directory meanwhile.</param>
    /// <param name="dbRootDir">As in the node's configuration.</param>
    /// <param name="nodeId">The node; its directory in there is absent, or has no data. No node starts on it until a restore has finished.</param>
    /// <param name="services">With the state machines that the backup holds.</param>
    /// <param name="cancellationToken">Gives up while the stream is read.</param>
    /// <returns>Index of the last entry whose effect is in it.</returns>
    /// <exception cref="InvalidDataException">The backup is damaged, or is of level 0.1 and holds a state machine that is not given. Nothing was restored.</exception>
    /// <exception cref="IOException">The directory is not empty, or cannot be written.</exception>
    public static Task<long> RestoreSnapshotAsync(
        Stream backup, string dbRootDir, uint nodeId, EngineServices? services = null, CancellationToken cancellationToken = default) =>
        RestoreSnapshotAsync(backup, dbRootDir, nodeId, services, bumpRevision: 0, cancellationToken);

    /// <summary>
    /// Restores a backup so that the new cluster's revisions go on above those that the old one has given out since. Fencing numbers then never fall, and
    /// watchers of the old cluster are told that their revision is compacted.
    /// </summary>
    /// <param name="backup">Read to its end; stays the caller's. A copy is kept in the directory meanwhile.</param>
    /// <param name="dbRootDir">As in the node's configuration.</param>
    /// <param name="nodeId">The node; its directory in there is absent, or has no data. No node starts on it until a restore has finished.</param>
    /// <param name="services">With the state machines that the backup holds.</param>
    /// <param name="bumpRevision">
    /// Added to the backup's index; the same for every node, and more than the entries written since the backup. Unless it is 0, the backup's history is dropped.
    /// </param>
    /// <param name="cancellationToken">Gives up while the stream is read.</param>
    /// <returns>The backup's index plus the bump.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The bump is negative, or takes the index above 2^47. Nothing was restored.</exception>
    /// <exception cref="InvalidDataException">The backup is damaged, or is of level 0.1 and holds a state machine that is not given. Nothing was restored.</exception>
    /// <exception cref="IOException">The directory is not empty, or cannot be written.</exception>
    public static async Task<long> RestoreSnapshotAsync(
        Stream backup, string dbRootDir, uint nodeId, EngineServices? services, long bumpRevision, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(backup);
        using var directory = new OfflineDirectory(Path.Combine(dbRootDir, $"{nodeId}"));
        using DirectoryChange change = directory.BeginRestore();
        using FileStream copy = directory.CreateScratchFile("backup");
        var verifier = new SnapshotVerifier();
        byte[] buffer = new byte[128 << 10];
        while (await backup.ReadAsync(buffer, cancellationToken).ConfigureAwait(false) is > 0 and var count)
        {
            verifier.Add(buffer.AsSpan(0, count));
            await copy.WriteAsync(buffer.AsMemory(0, count), cancellationToken).ConfigureAwait(false);
        }

        verifier.Complete();
        if (!verifier.IsWhole) throw new InvalidDataException($"The backup is damaged, and nothing was restored: {verifier.Damage[0]}");
        if (RevisionBump.RefusalOf(bumpRevision, verifier.Last.Index) is { } refusal) throw new ArgumentOutOfRangeException(nameof(bumpRevision), refusal);
        copy.Position = 0;
        using StateMachineSet machines = StoppedDirectory.MachinesForJudging(services);
        await Task.Run(() => BackupRestore.Write(copy, verifier.Id, directory.Disk, machines, bumpRevision), cancellationToken).ConfigureAwait(false);
        change.Commit();
        return verifier.Last.Index + bumpRevision;
    }

    /// <summary>Writes all that the directory of a stopped node holds as a backup, for when a majority is lost. The directory stays as it is.</summary>
    /// <param name="directory">db_root_dir and the node's id, such as db/1. A copy is kept inside it meanwhile, or beside it if only there is room.</param>
    /// <param name="destination">Written synchronously; stays the caller's.</param>
    /// <param name="services">With the state machines that the node had.</param>
    /// <returns>Why writes that this node had acknowledged may be missing; empty: none is.</returns>
    /// <exception cref="InvalidDataException">The directory is of level 0.1 and holds a state machine that is not given.</exception>
    /// <exception cref="IOException">A node runs on it, it holds no data, or it cannot be read.</exception>
    public static Task<string> SaveDirectoryAsync(string directory, Stream destination, EngineServices? services = null) => Task.Run(() =>
        StoppedDirectory.Read(directory, OfflineDirectory.PlaceForCopyOf(directory), bytes => destination.Write(bytes.Span), services));

    private ReadOnlyMemory<byte> NextOf(BackupWriter writer)
    {
        try
        {
            return writer.Next();
        }
        catch (StateDivergedException wrong)
        {
            // A state that is not what its own digest says is nothing to go on with.
            OnFatal(wrong);
            throw new NotReadyException("This node has to stop: its state is wrong.");
        }
        catch (StorageDamagedException damaged) when (_storage.Reader is PagedStore)
        {
            string advice = damaged.IsReadFailure ? "Nothing is lost: check the disk and the file's permissions, and try again or ask another node." : DamagedBackupAdvice;
            throw new StorageDamagedException($"{damaged.Message.TrimEnd('.')}. The backup is not whole. {advice}");
        }
    }
}
