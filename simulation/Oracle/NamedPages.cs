using System.Numerics;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Oracle;

/// <summary>The pages that a directory's checkpoints name.</summary>
internal sealed class NamedPages
{
    private readonly SimulatedDisk _disk;
    private readonly Dictionary<string, List<NamedPage>> _named = [];
    private readonly HashSet<string> _readable;

    public NamedPages(SimulatedDisk disk)
    {
        _disk = disk;
        foreach (string name in disk.Shown().Where(name => CheckpointFile.IsSnapshot(name) || CheckpointFile.IsSetAside(name))) _named[name] = CheckpointFile.Read(disk, name).Pages;
        _readable = [.. _named.Where(named => named.Value.TrueForAll(IsReadable)).Select(named => named.Key)];
    }

    public IEnumerable<long> All => _named.Values.SelectMany(pages => pages).Select(page => page.Number);

    /// <summary>Whether a start can read the summaries of all pages that a snapshot names.</summary>
    public bool AreReadable(string snapshot) => _readable.Contains(snapshot);

    /// <summary>One flipped bit is put right.</summary>
    private bool IsReadable(NamedPage page) => _disk.Shown().Contains(page.File) && _disk.LengthOf(page.File) >= page.Bytes
        && _disk.FlipsOf(page.File).Where(flip => flip.Key >= page.SummaryOffset).Sum(flip => BitOperations.PopCount(flip.Value)) <= 1;
}
