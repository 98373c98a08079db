using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Engine;

/// <summary>Makes the data directory of a new cluster's node from a backup.</summary>
internal static class BackupRestore
{
    public const string OfWitness = "This is of a witness, which keeps no data. Use the directory or a backup of another node.";

    /// <summary>As a node takes a leader's snapshot in: every byte is checked on its way, and the name comes when all of it is durable. Blocks.</summary>
    /// <param name="source">The backup, at its beginning.</param>
    /// <param name="snapshot">What a first reading has found it to be.</param>
    /// <param name="directory">Empty or absent; empty again after a failure.</param>
    /// <param name="machine">Empty; judges the content.</param>
    public static void Restore(Stream source, SnapshotId snapshot, string directory, IStateMachine machine)
    {
        using RealDisk disk = new(directory);
        if (disk.List().Count > 0)
            throw new IOException($"{directory} is not empty, and nothing was restored: a backup begins a new cluster, in new data directories.");
        try
        {
            Receive(source, snapshot, disk, machine);
        }
        catch
        {
            foreach (string name in disk.List()) disk.Delete(name);
            throw;
        }
    }

    private static void Receive(Stream source, SnapshotId snapshot, RealDisk disk, IStateMachine machine)
    {
        using SnapshotFiles files = new(disk);
        _ = files.Open();
        _ = files.BeginReceive(snapshot);
        byte[] buffer = new byte[128 << 10];
        for (int count = source.Read(buffer); count > 0; count = source.Read(buffer)) files.Receive(buffer.AsSpan(0, count));

        using SnapshotRestore restore = new Applier(machine, new SessionOptions()).BeginRestore();
        SnapshotCheck check;
        do check = files.FinishReceive(restore);
        while (check == SnapshotCheck.GoesOn);
        if (check == SnapshotCheck.Wrong || restore.LacksData)
            throw new InvalidDataException($"Nothing was restored. {(restore.LacksData ? OfWitness : restore.Problem ?? "The backup has changed while it was read.")}");
    }
}
