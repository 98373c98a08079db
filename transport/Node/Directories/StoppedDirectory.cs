using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Directories;
using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.StateMachines;
using DEngine.Storage;
using DEngine.Storage.Backups;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Identity;
using DEngine.Storage.Wal;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Engine;

/// <summary>
/// Reads the data directory of a stopped node as a single snapshot, for a cluster that has too few data directories left to elect a leader. It works on a copy,
/// so the directory is not changed.
/// </summary>
internal static class StoppedDirectory
{
    /// <summary>
    /// Reads the newest snapshot and the whole log after it. The last entries may not have been committed, because no other node is left to confirm that.
    /// </summary>
    /// <param name="directory">The node's data directory: db_root_dir followed by the node ID.</param>
    /// <param name="siblingPath">
    /// A path next to which the copy is made, in a <see cref="ScratchFolder"/>. The copy needs up to three times the size of the directory, or four times if it
    /// has to be migrated.
    /// </param>
    /// <param name="receive">Receives the bytes of the snapshot, in order. The memory is valid only during the call.</param>
    /// <param name="services">The services with the application's state machines, or null if there are none.</param>
    /// <param name="rootPassword">The password that the root user gets in the snapshot, or null to keep the current one.</param>
    /// <param name="isLocked">
    /// Whether the caller has already locked the directory, so that no node can run on it meanwhile. If not, this method locks it.
    /// </param>
    /// <param name="salvage">
    /// Decides which corrupted data this attempt leaves out. If it is null, nothing is left out, and corruption makes this method fail.
    /// </param>
    /// <returns>The reason why acknowledged entries may be missing, or an empty string if none is missing.</returns>
    /// <exception cref="IOException">
    /// The directory has no data, a node is running on it, it cannot be read, or there is not enough space for the copy.
    /// </exception>
    public static string Read(
        string directory, string siblingPath, Action<ReadOnlyMemory<byte>> receive,
        EngineServices? services = null, string? rootPassword = null, bool isLocked = false,
        Salvage? salvage = null)
    {
        using IDisposable? locked = isLocked || !Directory.Exists(directory) ? null : DirectoryLock.TakeToRead(directory);
        PasswordHash? password = rootPassword is null ? null : StoreAuth.Hash(rootPassword, PasswordHash.DefaultIterations);
        try
        {
            return OnCopy(directory, siblingPath, salvage, copy =>
            {
                using var pages = new DirectoryPages(copy);
                return Write(copy, pages.Store, pages, earlierFailure: null);
            });
        }
        catch (LostValueException lost)
        {
            return ReadFromOlder(lost);
        }

        // An older snapshot or the log may still have the value.
        string ReadFromOlder(LostValueException lost)
        {
            try
            {
                return OnCopy(directory, siblingPath, salvage, copy =>
                {
                    using var values = new ScratchValues(copy);
                    return Write(copy, new KeyValueStore(KeyValueStore.PieceBytes, NodeFill.Default, values), pages: null, lost);
                });
            }
            catch (LostValueException)
            {
                throw new IOException(
                    $"No backup was saved, because a stored value cannot be read: {lost.Message}; its key is {KeyFormatter.Of(lost.Key.Span)}. "
                    + $"{DirectoryBackup.RestoreAdvice} If the node can still run, you may instead put or delete the key, compact the store's history, "
                    + "and save again.");
            }
        }

        string Write(RealDisk copy, IStateMachine empty, DirectoryPages? pages, LostValueException? earlierFailure)
        {
            var hosted = new HostedMachines(services, copy.DirectoryPath);
            using StateMachineSet machines = hosted.CombineWithStore(empty);
            if (hosted.Named.Any(static named => named.Durable is not null)) MachineDirectories.CopyAll(directory, copy.DirectoryPath);
            return MissingIn(copy, BackupOf(copy, copy, pages, password, earlierFailure, salvage).Write(machines, receive));
        }
    }

    /// <inheritdoc cref="DirectoryBackup.WriteCheckpoint"/>
    /// <param name="copy">The copy of the data directory.</param>
    /// <param name="fasterFiles">The disk that has the copy's log, if that log is stored in FASTER.</param>
    /// <param name="pages">The pages of the copy.</param>
    /// <param name="rootPassword">The root user's new password, or null to keep the current one.</param>
    public static (string Missing, string[] Files)? WriteCheckpoint(IDisk copy, RealDisk fasterFiles, DirectoryPages pages, PasswordHash? rootPassword)
    {
        using StateMachineSet machines = new HostedMachines(null).CombineWithStore(pages.Store);
        return BackupOf(copy, fasterFiles, pages, rootPassword).WriteCheckpoint(machines) is var (missing, files) ? (MissingIn(copy, missing), files) : null;
    }

    /// <summary>
    /// Creates a store for validating a backup. It can be restored and counted, and needs memory only for its keys, but it cannot be read or saved.
    /// </summary>
    public static KeyValueStore CreateValidationStore() => new(KeyValueStore.PieceBytes, NodeFill.Default, CheckedValues.Instance);

    /// <summary>
    /// Creates the state machines for validating a backup. The data of any application state machine that is not in <paramref name="services"/> is passed
    /// through as bytes.
    /// </summary>
    public static StateMachineSet CreateValidationMachines(EngineServices? services = null) =>
        new HostedMachines(services).CombineWithStore(CreateValidationStore());

    private static DirectoryBackup BackupOf(
        IDisk copy, RealDisk fasterFiles, DirectoryPages? pages, PasswordHash? rootPassword,
        LostValueException? earlierFailure = null, Salvage? salvage = null) =>
        new(copy, MachineBoot.Id)
        {
            OtherLog = FasterLogStorage.IsIn(copy)
                ? (incarnation, keep) => new FasterLogStorage(fasterFiles, new FasterLogOptions { LifeKnown = incarnation, KeepEntry = keep })
                : null,
            OwnerOfOtherLog = FasterLogStorage.OwnerOf(copy),
            RootPassword = rootPassword,
            HasMachineNote = new SharedMemoryMarker(SharedMemoryMarker.Memory, WriteAheadLog.OwnerOf(copy)).IsThere,
            Pages = pages,
            EarlierFailure = earlierFailure,
            Salvage = salvage,
        };

    private static string MissingIn(IDisk copy, string missing) =>
        copy.Exists(LostLogMarker.Name) ? $"{LostLogMarker.Description}. {missing}".TrimEnd(' ', '.') : missing;

    /// <exception cref="IOException">The directory contains no node files, or a command has left it partially changed.</exception>
    private static string[] FilesIn(string directory)
    {
        string[] names = [];
        if (Directory.Exists(directory))
        {
            using var disk = new ReadOnlyDisk(directory);
            if (DirectoryChange.FindUnfinished(disk) is { } unfinished) throw new IOException(DirectoryChange.Describe(unfinished, directory));
            names = [.. disk.List().Where(NodeFiles.Includes)];
        }

        return names.Length > 0 ? names : throw new IOException(
            ForeignData.FindInterruptedRecovery(Path.GetFullPath(directory))
            ?? $"{directory} is not a node's data directory. A data directory's path is db_root_dir followed by the node ID, such as db/1");
    }

    private static string OnCopy(string directory, string siblingPath, Salvage? salvage, Func<RealDisk, string> read)
    {
        string[] names = FilesIn(directory);
        using var scratch = new ScratchFolder(siblingPath);
        using RealDisk copy = new(scratch.Path);
        if (salvage is null)
        {
            foreach (string name in names) NodeFileCopy.Make(Path.Combine(directory, name), Path.Combine(scratch.Path, name));
        }
        else
        {
            using var source = new ReadOnlyDisk(directory);
            salvage.Copy(source, names, copy);
        }

        if (CustomLogGuard.IsIn(copy))
        {
            throw new IOException(
                $"The log of {directory} is in custom log storage, so the directory alone is not enough for a backup. "
                + "Start the node, and save the state that it has applied: WriteSnapshotAsync with ReadConsistency.Eventual does not need a leader.");
        }

        OldDirectory.Migrate(copy, new DirectoryOwner("", NodeId.None), new WriteAheadLogOptions { BootId = MachineBoot.Id }, NullLogger.Instance);
        return read(copy);
    }
}
