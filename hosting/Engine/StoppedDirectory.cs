using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.StateMachines;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;

namespace DEngine.Engine;

/// <summary>
/// What the data directory of a stopped node holds, as one snapshot: for a cluster of which too few directories are left to elect a leader. Works on a copy,
/// so the directory stays as it is.
/// </summary>
internal static class StoppedDirectory
{
    private const string HardStateName = "hard-state";

    private static readonly string[] Prefixes = ["identity", HardStateName, "wal-", "snapshot-", "faster-log.", LostLogNote.Name];

    /// <summary>Whether a node makes files or directories of such a name in its directory.</summary>
    public static bool IsOfNode(string name) => name == "state" || Prefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Reads the newest snapshot and the whole log behind it. The last entries may not have been committed: no other node is left to say so.</summary>
    /// <param name="directory">The node's: db_root_dir and its id.</param>
    /// <param name="beside">A path beside which the copy is made, under a new name, and removed; needs as much room as the directory takes.</param>
    /// <param name="receive">Told the bytes of the snapshot, in order; valid during the call.</param>
    /// <param name="services">With the application's state machines; null: there are none.</param>
    /// <returns>Why acknowledged entries may be missing; empty: none is.</returns>
    /// <exception cref="IOException">
    /// There is nothing in the directory, a node runs on it, it cannot be read, or there is no room for the copy.
    /// </exception>
    public static string Read(string directory, string beside, Action<ReadOnlyMemory<byte>> receive, EngineServices? services = null)
    {
        string[] files = Directory.Exists(directory) ? [.. Directory.EnumerateFiles(directory).Where(path => IsOfNode(Path.GetFileName(path)))] : [];
        if (files.Length == 0)
            throw new IOException($"{directory} is not the data directory of a node: that is db_root_dir and the node's id, such as db/1");
        string scratch = Directory.CreateDirectory($"{beside}.copy-{Path.GetRandomFileName()}").FullName;
        try
        {
            // Locked, so that no node runs on it meanwhile.
            using (new RealDisk(directory))
            {
                foreach (string file in files)
                    File.Copy(file, Path.Combine(scratch, Path.GetFileName(file)));
            }

            using RealDisk copy = new(scratch);
            return Read(copy, receive, services);
        }
        finally
        {
            Directory.Delete(scratch, recursive: true);
        }
    }

    private static string Read(RealDisk disk, Action<ReadOnlyMemory<byte>> receive, EngineServices? services)
    {
        // Without a segment there is no log to open, and the snapshots are all that is left.
        if (!disk.List().Any(name => name.StartsWith("wal-", StringComparison.Ordinal) && name.EndsWith(".log", StringComparison.Ordinal)))
            disk.Delete(HardStateName);
        bool isEndUnknown = !FasterLogStorage.IsIn(disk) && !disk.Exists(HardStateName);
        using ILogStorage log = FasterLogStorage.IsIn(disk)
            ? new FasterLogStorage(disk)
            : new WriteAheadLog(disk, new WriteAheadLogOptions { Owner = WriteAheadLog.OwnerOf(disk), IsForReading = true, BootId = MachineRun.Id });
        using SnapshotFiles snapshots = new(disk);
        using StateMachineSet store = new HostedMachines(services).Beside(new KeyValueStore());
        Core.StateMachine.Sessions.SessionOptions sessions = new();
        NodeRecovery found = NodeRecovery.Read(log, snapshots, store, sessions);
        Applier applier = new(store, sessions);
        if (found.Restore is { } restore)
            applier.Restore(restore, found.Snapshot.Last);
        while (applier.AppliedIndex < found.Log.LastIndex)
            _ = applier.Apply(found.Log[applier.AppliedIndex + 1], out _);
        applier.Publish();
        if (applier.LacksData)
            throw new IOException(BackupRestore.OfWitness);
        if (applier.AppliedIndex == 0)
            throw new IOException("There is no entry in the directory, and nothing to save.");
        Send(snapshots, Write(snapshots, applier, found.Members?.Level ?? default), receive);
        return found.Storage.Recovery switch
        {
            _ when disk.Exists(LostLogNote.Name) => LostLogNote.What,
            RecoveryReason.None => isEndUnknown ? "The log is missing, or the file hard-state, which says where it must end" : "",
            _ when found.Storage.Damage.Length > 0 => found.Storage.Damage,
            RecoveryReason.UnsyncedLost => "The node ran with MemFirst and did not stop cleanly, so the end of its log may not have reached the disk",
            _ => "The node had found that it lacks entries which it has acknowledged, and has not got them back",
        };
    }

    private static SnapshotId Write(SnapshotFiles snapshots, Applier applier, FeatureLevel level)
    {
        using SnapshotCapture capture = applier.Capture(level: level);
        ArrayBufferWriter<byte> piece = new();
        snapshots.BeginWrite(capture.Last, level);
        while (capture.WriteNext(piece, out SnapshotSection section))
        {
            snapshots.Write(section, piece.WrittenSpan);
            piece.ResetWrittenCount();
        }

        return snapshots.FinishWrite();
    }

    private static void Send(SnapshotFiles snapshots, SnapshotId snapshot, Action<ReadOnlyMemory<byte>> receive)
    {
        byte[] buffer = new byte[128 << 10];
        for (long offset = 0; offset < snapshot.Bytes;)
        {
            int count = snapshots.Read(snapshot, offset, buffer);
            receive(buffer.AsMemory(0, count));
            offset += count;
        }
    }
}
