using System.Text;
using DEngine.Bench.Workloads;

namespace DEngine.Bench.Cluster;

/// <summary>The keys of a load, and the value that all of them get.</summary>
internal sealed class Keys
{
    private readonly bool _areStored;

    /// <summary>
    /// Creates the keys. If <paramref name="areStored"/> is true, the caller must write them before the load begins, and a read that does not find the value is
    /// a failure.
    /// </summary>
    public Keys(int count, Func<int, string> name, int valueBytes, bool areStored)
    {
        _areStored = areStored;
        Texts = [.. Enumerable.Range(0, count).Select(name)];
        Bytes = [.. Texts.Select(Encoding.UTF8.GetBytes)];
        ValueText = new string('v', valueBytes);
        Value = Encoding.UTF8.GetBytes(ValueText);
    }

    /// <summary>The default keys, which are 16 bytes each.</summary>
    public static Keys Default { get; } = new(Sizes.Keys, number => $"bench-key-{number:D6}", Sizes.Payload, areStored: false);

    public string[] Texts { get; }

    public byte[][] Bytes { get; }

    public string ValueText { get; }

    public byte[] Value { get; }

    /// <summary>Returns the second key of a transaction, which is far from the first.</summary>
    public int PartnerOf(int key) => (key + (Bytes.Length / 2)) % Bytes.Length;

    /// <summary>Checks the length of the value that a read returned. Null means that it found no value.</summary>
    public void CheckRead(int? valueBytes)
    {
        if (_areStored && valueBytes != Value.Length) throw new InvalidDataException("A read did not find the value that was written.");
    }
}
