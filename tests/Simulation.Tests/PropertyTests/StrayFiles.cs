using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>Unrelated files whose names resemble the engine's. Startup must neither read them as its own nor remove them.</summary>
internal static class StrayFiles
{
    private static readonly byte[] Content = "not a file of the engine"u8.ToArray();

    private static readonly string[] Names =
    [
        "notes.new", "notes.old", "notes.again", "download.part", "upload.part", "wal-1.log", "wal-notes", "wax-0000000000000fff.log",
        "wal-0000000000000000.log", "wal-0000000080000000.log", "wal-0000000000000FFF.log", "wal-0000000000000ffg.log", "wal-0000000000000fff.bak",
        "snapshot-notes", "snapshot-notes.snap", "snapshot-0000000000000000-0000000000000001.snap", "snapshot-0000000000ffffff-0000000000000000.snap",
        "snapshot-0000000000FFFFFF-0000000000000001.snap", "snapshot-0000000000fffffg-0000000000000001.snap",
        "snapshot-0000000000ffffff-0000000000000001.copy", "snapshop-0000000000ffffff-0000000000000001.snap",
    ];

    public static void Put(SimulatedDisk disk)
    {
        foreach (string name in Names)
        {
            using IDiskFile file = disk.Create(name);
            file.Write(0, Content);
        }
    }

    public static void TakeBack(NodeId node, SimulatedDisk disk)
    {
        foreach (string name in Names)
        {
            if (!disk.Exists(name) || !disk.Peek(name).AsSpan().SequenceEqual(Content))
                throw new ViolationException($"ROT {node} has changed or removed {name}, which is none of its files");
            CorruptedStartups.Lose(disk, name);
        }
    }
}
