using DEngine.Simulation.Scenarios.Steps;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// A write of log records that the device puts at the wrong offset in the file. The intended location keeps its old contents, and older records are
/// overwritten. The cache hides this until a later record says that the write was synced. Before that, it would look like a torn write, for which there is no
/// guarantee (docs/internals/wal-format.md).
/// </summary>
internal sealed class MisdirectedWrite(SimulatedDisk disk, MisdirectStep step, int repairBytesMax)
{
    private const int SectorBytes = 512;

    private byte[] _before = [];
    private byte[]? _written;
    private int _offset;

    public MisdirectStep Step => step;

    /// <summary>The segment that was written, or null if the write has not happened yet.</summary>
    public string? File { get; private set; }

    /// <summary>Captures the next write to the log that contains more than the zeros that are written ahead of use.</summary>
    public void Before(in DiskOperation operation)
    {
        if (File is not null) _written ??= Read(_before.Length);
        if (_written is not null && !_written.AsSpan().ContainsAnyExcept((byte)0)) (File, _written) = (null, null);
        if (File is not null || operation.Kind != DiskOperationKind.Write || !operation.File.EndsWith(".log", StringComparison.Ordinal)) return;
        (File, _offset) = (operation.File, (int)operation.Offset);
        _before = Read(operation.Length);
    }

    /// <summary>Returns whether a later durable record says that the write was synced, and the written bytes are still there.</summary>
    public bool IsDue() => _written is not null && disk.Exists(File!) && Read(_written.Length).AsSpan().SequenceEqual(_written)
        && TargetedCorruption.ReadDurable(disk, repairBytesMax) is var durable
        && durable.Log.Exists(place => place.File == File && place.Offset + place.Length == _offset + _written.Length
            && place.Address + place.Length <= durable.KnownSyncedBefore);

    /// <summary>Makes reads return what is really on the device. The differences are applied as flipped bits, so that the oracle knows about them.</summary>
    public void Show()
    {
        Overwrite(_offset, _before);
        Overwrite(Math.Max(0, _offset - (step.Sectors * SectorBytes)), _written!);
    }

    private byte[] Read(int length)
    {
        byte[] content = disk.Exists(File!) ? disk.Peek(File!) : [];
        var bytes = new byte[length];
        if (_offset < content.Length) content.AsSpan(_offset, Math.Min(length, content.Length - _offset)).CopyTo(bytes);
        return bytes;
    }

    private void Overwrite(int offset, byte[] bytes)
    {
        byte[] content = disk.Peek(File!);
        for (int bit = 0; bit < 8 * bytes.Length; bit++)
        {
            if (((content[offset + (bit / 8)] ^ bytes[bit / 8]) >> (bit % 8) & 1) != 0) disk.FlipBit(File!, offset + (bit / 8), bit % 8);
        }
    }
}
