using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Named;
using DEngine.Engine;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.StateMachines;
using DEngine.Storage.Backups;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Directories;

/// <summary>
/// Saves, inspects, restores and recovers data without a running node. Both CLI commands and applications use this class, so a backup always goes through the
/// same checks.
/// </summary>
internal static partial class OfflineBackups
{
    public const string EtcdAdvice = "Start etcd from that snapshot, and run 'dengine import --from-etcd'";

    /// <summary>
    /// The free space that startup needs in addition to a full snapshot's size. Startup writes the snapshot's data a second time, into pages, and then needs
    /// the reserve for a full disk.
    /// </summary>
    private const long StartReserveBytes = 16 << 20;

    /// <summary>The free space that a startup from pages needs. It needs only the last reserve, which allows a full store to be emptied.</summary>
    private const long PagedStartReserveBytes = 2 << 20;

    /// <summary>The page options for a restore. The cache is small, because a restore never reads a value back.</summary>
    private static readonly PageOptions Pages = new() { CacheBytes = 1 << 20 };

    /// <summary>Writes everything in a stopped node's directory as a backup. For the parameters, see <see cref="StoppedDirectory.Read"/>.</summary>
    /// <returns>The reason why acknowledged entries may be missing, or an empty string if none are.</returns>
    public static string Save(
        string directory, Action<ReadOnlyMemory<byte>> receive, string? siblingPath = null, EngineServices? services = null, Salvage? salvage = null)
    {
        return salvage is null ? Read() : salvage.Run(Read);

        string Read() => StoppedDirectory.Read(directory, siblingPath ?? OfflineDirectory.PlaceForCopyOf(directory), receive, services, salvage: salvage);
    }

    /// <inheritdoc cref="SnapshotContent.Read"/>
    public static SnapshotContent Inspect(string path) => SnapshotContent.Read(path);

    /// <summary>Creates a data directory from a backup file, for a CLI command.</summary>
    /// <param name="target">The directory to restore into. It must contain no data.</param>
    /// <param name="fetch">
    /// Returns the path of the backup file. The directory is marked as being restored before the call, so that no node starts on it if the process is
    /// killed in the meantime.
    /// </param>
    /// <param name="bump">See <see cref="RevisionBump"/>.</param>
    /// <param name="onProgress">Receives the fraction of the work that is done. It may throw to abort the restore.</param>
    /// <exception cref="RestoreRejectedException">No node could start from the file, or the bump is out of range.</exception>
    public static (SnapshotContent Content, string? Warning) Restore(OfflineDirectory target, Func<string> fetch, long bump, Action<double>? onProgress = null)
    {
        using DirectoryChange change = target.BeginRestore();
        SnapshotContent content = Install(fetch(), target.Disk, bump, services: null, rejectsUnusable: true, onProgress: onProgress);
        target.DeleteScratchFolder();
        change.Commit();
        return (content, FreeSpaceWarning(target) ?? WarningOfPages(target));
    }

    /// <summary>
    /// Creates a data directory from a backup in a stream, for an application. It throws the exceptions that <see cref="EmbeddedEngine"/> documents for a
    /// restore, and writes warnings to the application's log.
    /// </summary>
    /// <returns>The backup's index plus the bump.</returns>
    public static async Task<long> RestoreAsync(
        Stream backup, string directory, EngineServices? services, long bumpRevision, CancellationToken cancellationToken)
    {
        using var target = new OfflineDirectory(directory);
        using DirectoryChange change = target.BeginRestore();
        FileStream copy = target.CreateScratchFile("backup");
        using (copy) await backup.CopyToAsync(copy, cancellationToken).ConfigureAwait(false);
        SnapshotContent content;
        try
        {
            content = await Task.Run(() => Install(copy.Name, target.Disk, bumpRevision, services, rejectsUnusable: false, mayMove: true), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (RestoreRejectedException rejected)
        {
            throw rejected.Cause switch
            {
                RestoreRejection.Corrupted => new InvalidDataException($"The backup is corrupted, and nothing was restored: {rejected.Message}"),
                RestoreRejection.OfEtcd => new InvalidDataException($"The backup is an etcd snapshot, and nothing was restored. {EtcdAdvice}."),
                RestoreRejection.Unusable => new InvalidDataException(rejected.Message),
                RestoreRejection.Bump => new ArgumentOutOfRangeException(nameof(bumpRevision), rejected.Message),
                _ => (Exception)new InvariantViolationException($"unknown rejection cause {rejected.Cause}"),
            };
        }

        target.DeleteScratchFolder();
        change.Commit();
        ILogger log = new SafeLoggerFactory(services?.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger(EngineLog.EngineCategory);
        if ((FreeSpaceWarning(target) ?? WarningOfPages(target)) is { } warning) RestoredWithWarning(log, target.FullPath, warning);
        foreach (string need in content.Machines.CodeRequirements) RestoredMachine(log, target.FullPath, need);
        foreach (string ofMachines in content.Machines.Warnings) RestoredWithWarning(log, target.FullPath, ofMachines);
        return content.Verifier.Last.Index + bumpRevision;
    }

    /// <summary>
    /// Replaces the node's files with a backup of them, which starts a new cluster. If an earlier recovery was interrupted, finishes that one instead.
    /// </summary>
    /// <param name="target">The directory that contains the node's files.</param>
    /// <param name="rootPassword">The new password for root, or null to keep the current one.</param>
    /// <param name="services">The application's state machines, or null if they are unavailable. Saving a durable one requires its code.</param>
    /// <param name="salvage">Leaves out what is corrupted. If null, corruption fails the recovery.</param>
    /// <returns>
    /// The index of the backup's last entry, the reason why acknowledged entries may be missing (empty if none are), and a warning about free space, if any.
    /// </returns>
    public static (long LastIndex, string Missing, string? Warning) Recover(
        OfflineDirectory target, string? rootPassword, EngineServices? services = null, Salvage? salvage = null)
    {
        string missing = target.Replace(staged => StageRecover(target, staged, rootPassword, services, salvage));
        return target.FindSnapshot() is { } found ? (found.Last.Index, missing, FreeSpaceWarning(target) ?? WarningOfOldFiles(target))
            : throw new IOException(
                $"The recovered snapshot is missing from {target.FullPath}. "
                + $"The old files are in {target.KeptPath}: move them back, and run the recovery again.");
    }

    /// <returns>The reason why acknowledged entries may be missing, or an empty string if none are.</returns>
    private static string StageRecover(OfflineDirectory target, IDisk staged, string? rootPassword, EngineServices? services, Salvage? salvage)
    {
        LostValueException? corruption = null;
        try
        {
            bool maySharePages = services is null && salvage is null;
            if (maySharePages && PagedRecovery.IsNeeded(target) && PagedRecovery.TryStage(target, rootPassword, out corruption) is { } shared) return shared;
            FileStream backup = target.CreateScratchFile("backup");
            string note;
            using (backup) note = salvage is null ? Read() : salvage.Run(Read);
            _ = Install(backup.Name, staged, bump: 0, services, rejectsUnusable: false);
            return note;

            string Read() =>
                StoppedDirectory.Read(target.FullPath, backup.Name, bytes => backup.Write(bytes.Span), services, rootPassword, isLocked: true, salvage);
        }
        catch (StorageDamagedException unreadable) when (unreadable.IsReadFailure)
        {
            throw new IOException(
                $"{unreadable.Message} If the error persists, recover another node, or salvage this one: run 'dengine recover' on the other node's data, "
                + "or back up what is still readable here with 'dengine snapshot save --salvage'. See docs/operating/recovery.md.", unreadable);
        }
        catch (IOException full) when (corruption is not null && (full is DiskFullException || RealDisk.IsFull(full)))
        {
            // More free space may not help, and the usual advice for a full volume would lead the operator to empty what may be the last copy of the data.
            throw new InvalidDataException(
                $"{corruption.Message}. The volume does not have enough free space to search the data directory's older files for an intact copy of "
                + "the corrupted value. Nothing was changed: keep the data directory. "
                + $"Run 'dengine recover' on another node, or run 'dengine snapshot save FILE --data-dir {target.FullPath}' "
                + "with FILE on another volume. If the save finds no intact copy, it reports the value's key.");
        }
    }

    /// <summary>Checks a backup, and writes it to a disk that has no files of a node. It reads the file twice.</summary>
    /// <remarks>If <c>mayMove</c> is true, the file is a temporary file on the same volume. If space is short, it is then moved instead of copied.</remarks>
    private static SnapshotContent Install(
        string file, IDisk disk, long bump, EngineServices? services, bool rejectsUnusable, bool mayMove = false, Action<double>? onProgress = null)
    {
        double bytesToRead = onProgress is null ? 0 : 2 * new FileInfo(file).Length;
        SnapshotContent content = SnapshotContent.Read(file, onProgress is null ? null : position => onProgress(position / bytesToRead));
        if (content.Problems is [var flaw, ..] && (rejectsUnusable || !content.Verifier.IsWhole || content.StartupFailureReason is not null))
        {
            RestoreRejection cause = content.IsOfEtcd ? RestoreRejection.OfEtcd
                : content.Verifier.Damage.Count > 0 ? RestoreRejection.Corrupted : RestoreRejection.Unusable;
            throw new RestoreRejectedException(cause, file, flaw);
        }

        if (RevisionBump.RejectionOf(bump, content.Verifier.Last.Index) is { } bumpRejection)
            throw new RestoreRejectedException(RestoreRejection.Bump, file, bumpRejection);
        SnapshotId id = content.Verifier.Id;
        using FileStream source = ProgressFileStream.Open(file, onProgress is null ? null : position => onProgress(0.5 + (position / bytesToRead)));
        if (bump != 0 || !BackupRestore.NeedsPages(source, id, disk.FreeBytes - id.Bytes, Pages))
        {
            using StateMachineSet machines = StoppedDirectory.CreateValidationMachines(services);
            BackupRestore.Write(source, id, disk, machines, bump);
        }
        else if (mayMove && disk is RealDisk volume)
        {
            source.Dispose();
            File.Move(file, Path.Combine(volume.DirectoryPath, SnapshotName.Part(id)));
            BackupRestore.WriteAsPages(source: null, id, disk, Pages, new HostedMachines(services).CombineWithStore);
        }
        else
        {
            BackupRestore.WriteAsPages(source, id, disk, Pages, new HostedMachines(services).CombineWithStore);
        }

        return content;
    }

    private static string? FreeSpaceWarning(OfflineDirectory target)
    {
        (long free, long needed) =
            (target.Disk.FreeBytes, (target.FindSnapshot()?.Bytes ?? 0) + (HasPages(target) ? PagedStartReserveBytes : StartReserveBytes));
        return free >= needed ? null
            : $"the volume has {free >> 20} MiB free, and the node needs {needed >> 20} MiB in addition to the backup before it accepts any write, even a "
                + "delete. Expand the volume before you start the node";
    }

    /// <summary>Returns whether the directory has pages. A restore or a recovery leaves pages only on a volume that is short of space.</summary>
    private static bool HasPages(OfflineDirectory target) => target.Disk.List().Any(static name => PageName.TryParse(name, out _));

    /// <summary>
    /// Returns a warning if the restore wrote pages. A restore does not know the node's configuration, so it cannot tell whether the node's store supports
    /// them.
    /// </summary>
    private static string? WarningOfPages(OfflineDirectory target) => !HasPages(target) ? null
        : "the volume is too small for two copies of the data, and only the default store can start with one. "
            + "If the node uses a different state_machine, expand the volume before you start the node";

    private static string? WarningOfOldFiles(OfflineDirectory target) => !HasPages(target) ? null
        : $"this volume is low on space, and deleting keys may not free any while {target.KeptPath} exists. "
            + "Delete that folder as soon as the cluster is running";

    [LoggerMessage(810, LogLevel.Warning, "The backup was restored to {Directory}, but {Warning}")]
    private static partial void RestoredWithWarning(ILogger logger, string directory, string warning);

    [LoggerMessage(880, LogLevel.Information, "The backup was restored to {Directory}. {Need}")]
    private static partial void RestoredMachine(ILogger logger, string directory, string need);
}
