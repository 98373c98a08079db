using System.Numerics;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Oracle;

/// <summary>The pages that the checkpoints in a data directory refer to.</summary>
internal sealed class NamedPages
{
    private readonly SimulatedDisk _disk;
    private readonly Dictionary<string, List<NamedPage>> _named = [];
    private readonly HashSet<string> _readable;

    public NamedPages(SimulatedDisk disk)
    {
        _disk = disk;
        foreach (string name in disk.Shown().Where(name => CheckpointFile.IsSnapshot(name) || CheckpointFile.IsSetAside(name)))
            _named[name] = CheckpointFile.Read(disk, name).Pages;
        _readable = [.. _named.Where(named => named.Value.TrueForAll(IsReadable)).Select(named => named.Key)];
    }

    public IEnumerable<long> All => _named.Values.SelectMany(pages => pages).Select(page => page.Number);

    /// <summary>Returns whether a startup can read the summaries of all the pages that a snapshot refers to.</summary>
    public bool AreReadable(string snapshot) => _readable.Contains(snapshot);

    /// <summary>Returns whether the page's summary is readable. A single flipped bit can be repaired.</summary>
    private bool IsReadable(NamedPage page) => _disk.Shown().Contains(page.File) && _disk.LengthOf(page.File) >= page.Bytes
        && _disk.FlipsOf(page.File).Where(flip => flip.Key >= page.SummaryOffset).Sum(flip => BitOperations.PopCount(flip.Value)) <= 1;
}
