using DEngine.Storage.Wal;

namespace DEngine.Storage.Tests.Wal.Files;

/// <summary>A note in the memory of a machine that counts how often it is written.</summary>
internal sealed class CountedNote : IMachineNote
{
    public bool IsThere { get; private set; }

    public int Writes { get; private set; }

    public void Write() => (IsThere, Writes) = (true, Writes + 1);

    public void Remove() => IsThere = false;
}
