using DEngine.Archive;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Runtime.EventLoop;
using DEngine.Storage.Backups;
using DEngine.Storage.Pages;

namespace DEngine.Engine;

/// <summary>Writes backups of a running node. Thread-safe.</summary>
internal sealed class NodeBackups(NodeContext context, StoreService service, LoopCalls loop, EngineStorage storage, FatalErrors fatal)
{
    /// <summary>The maximum number of concurrent backups. Each one retains every value that is overwritten while it runs (S3).</summary>
    private const int BackupsMax = 2;

    private const string CorruptedBackupAdvice = $"The node's log names the key. If no other node has the data, {Core.Nodes.PageAdvice.ToRepairOrRestore}";

    private int _backups;

    /// <summary>The node's archive, or null if <c>backup.to</c> is not set.</summary>
    public NodeArchive? Archive { get; init; }

    public async Task<long> WriteSnapshotAsync(Administrator? by, Stream destination, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(destination);
        Task<long> writing = WriteWithinLimitAsync(by, destination, consistency, cancellationToken);
        return await context.Services.RunningCalls!.WaitAsync(writing, "The backup is incomplete.", cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes a backup unless too many are running. That includes a backup whose caller has stopped waiting, because it still holds its state open.
    /// </summary>
    private async Task<long> WriteWithinLimitAsync(Administrator? by, Stream destination, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        try
        {
            int backups = Interlocked.Increment(ref _backups);
            if (backups > BackupsMax) throw new OverloadedException($"This node is already writing {BackupsMax} backups. Retry later, or use another node.");

            // If keys are being overwritten, each backup ends up retaining its own copy of the state.
            bool isAnotherRunning = backups > 1 || Archive is { Archiver.HoldsCapture: true };
            if (isAnotherRunning && 2 * service.Loop.Counters[NodeNumber.MemoryDataBytes] > service.Loop.Counters[NodeNumber.MemoryDataLimitBytes])
                throw new OverloadedException(
                    "This node is already writing a backup, and does not have enough memory for another. Retry later, or use another node.");
            return await WriteCaptureAsync(by, destination, consistency, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _backups);
        }
    }

    /// <inheritdoc cref="EmbeddedEngine.BackUpNowAsync"/>
    public async Task<(long Revision, string History)> BackUpNowAsync(Administrator? by, CancellationToken cancellationToken)
    {
        NodeArchive archive = Archive ?? throw new InvalidRequestException(
            "This node has no archive configured. Set backup.to, or write a file with 'dengine snapshot save'.");
        _ = await service.ConfirmAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        return await RequestedBackup.WriteAsync(archive, loop, by, cancellationToken).ConfigureAwait(false);
    }

    private async Task<long> WriteCaptureAsync(Administrator? by, Stream destination, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        _ = await service.ConfirmAsync(consistency, cancellationToken).ConfigureAwait(false);

        // Check for problems first, because an HTTP response cannot report an error status after its first bytes have been sent.
        if (service.Loop.Counters[NodeNumber.PagesCorrupted] != 0)
            throw new NotReadyException(
                "This node cannot create a backup, because a stored value on its disk is corrupted. See the node's log for details, and use another node.");

        // This call is not cancellable, because a capture that nobody receives would retain old values forever. It also yields, so that the caller's thread
        // does not write the backup, which may block.
        (SnapshotCapture? captured, string? problem) =
            await loop.AskAsync(by, static (node, _) => TryCapture(node), CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (problem is not null) throw new CaptureFailedException(problem);
        using SnapshotCapture capture = captured ?? throw RequestErrors.OfUnavailableStore(new StoreReleasedException());
        var writer = new BackupWriter(capture);
        try
        {
            while (NextOf(writer) is { IsEmpty: false } bytes)
            {
                cancellationToken.ThrowIfCancellationRequested();
                await destination.WriteAsync(bytes, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (CaptureFailedException)
        {
            // Trigger a snapshot, which fails in the same way and halts that state machine. The next backup then does not need the state machine's code.
            _ = await loop.AskAsync(static (node, _) => node.SaveSnapshot(), CancellationToken.None).ConfigureAwait(false);
            throw;
        }

        await destination.FlushAsync(cancellationToken).ConfigureAwait(false);
        return capture.Last.Index;
    }

    /// <summary>Checks and captures in one step on the event loop, because the next command can make a replica unfit for a backup.</summary>
    private static (SnapshotCapture? Capture, string? Problem) TryCapture(Core.Nodes.Node node) =>
        node.Machines?.Set.Replicas.ToArray().Select(replica => replica.BackupProblem).FirstOrDefault(text => text is not null) is { } problem
            ? (null, problem)
            : (node.IsStoreReleased ? null : node.Capture(), null);

    private ReadOnlyMemory<byte> NextOf(BackupWriter writer)
    {
        try
        {
            return writer.Next();
        }
        catch (StateDivergedException wrong)
        {
            // The node must not continue with a state that does not match its own digest.
            fatal.Report(wrong);
            throw new NotReadyException("This node must stop, because its data does not match the digest (hash) that it recorded for that data.");
        }
        catch (StorageDamagedException corruption) when (storage.Reader is PagedStore)
        {
            string advice = corruption.IsReadFailure
                ? "No data is lost: check the disk and the file's permissions, and then retry or use another node."
                : CorruptedBackupAdvice;
            throw new StorageDamagedException($"{corruption.Message.TrimEnd('.')}. The backup is incomplete. {advice}");
        }
    }
}
