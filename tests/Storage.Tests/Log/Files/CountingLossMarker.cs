using DEngine.Storage.Wal;

namespace DEngine.Storage.Tests.Wal.Files;

/// <summary>
/// An in-memory loss marker that counts how often it is written. A failing log writes the marker to tell the next startup that acknowledged
/// entries were not synced and may be lost.
/// </summary>
internal sealed class CountingLossMarker : IMachineNote
{
    public bool IsThere { get; private set; }

    public int Writes { get; private set; }

    public void Write() => (IsThere, Writes) = (true, Writes + 1);

    public void Remove() => IsThere = false;
}
