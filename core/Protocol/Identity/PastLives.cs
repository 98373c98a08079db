using System.Buffers.Binary;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Identity;

// The nonces expose a stale copy of a directory (Z4).
/// <summary>
/// The nonces (random values chosen at startup) of up to <see cref="Max"/> earlier runs of a node on a data directory, newest first. They let peers detect a
/// stale copy of the directory, even if a node has started on that copy so often that its startup count looks current.
/// </summary>
public readonly struct PastLives : IEquatable<PastLives>
{
    /// <summary>The maximum number of a node's earlier runs that the list keeps.</summary>
    public const int Max = 32;

    /// <summary>The number of bytes that <see cref="Write"/> writes.</summary>
    public const int Bytes = Max * sizeof(uint);

    private readonly uint[]? _nonces;

    /// <summary>Creates a list of a node's earlier runs from their nonces (random values chosen at startup).</summary>
    /// <param name="nonces">At most <see cref="Max"/> nonces, newest first.</param>
    public PastLives(params ReadOnlySpan<uint> nonces)
    {
        Invariant.Holds(nonces.Length <= Max, "the number of past incarnations does not exceed the limit", nonces.Length, Max);
        _nonces = nonces.IsEmpty ? null : nonces.ToArray();
    }

    private ReadOnlySpan<uint> Nonces => _nonces;

    /// <summary>Returns whether two lists contain the same nonces (the random values that a node chose at its earlier startups) in the same order.</summary>
    public static bool operator ==(PastLives left, PastLives right) => left.Equals(right);

    /// <summary>Returns whether two lists of nonces (the random values that a node chose at its earlier startups) differ.</summary>
    public static bool operator !=(PastLives left, PastLives right) => !left.Equals(right);

    /// <summary>
    /// Returns the list for the node's next run: the nonce (random value chosen at startup) of <paramref name="ended"/>, the run that has just ended, followed
    /// by the nonces in this list.
    /// </summary>
    public PastLives After(Incarnation ended) => ended.IsNone ? this : new PastLives([ended.Nonce, .. Nonces[..Math.Min(Nonces.Length, Max - 1)]]);

    /// <summary>Returns the random value (nonce) that the node chose the specified number of startups ago (1 or more), or 0 if it is unknown.</summary>
    public uint NonceBefore(uint starts) => starts - 1 < Nonces.Length ? Nonces[(int)starts - 1] : 0;

    /// <inheritdoc/>
    public bool Equals(PastLives other) => ReferenceEquals(_nonces, other._nonces) || Nonces.SequenceEqual(other.Nonces);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is PastLives other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)NonceBefore(1);

    /// <inheritdoc/>
    public override string ToString() =>
        string.Join(' ', _nonces?.Select(nonce => nonce.ToString("x8", System.Globalization.CultureInfo.InvariantCulture)) ?? []);

    /// <summary>
    /// Writes the list's nonces (the random values that a node chose at its earlier startups) in little-endian order, and fills the unused slots with zeros.
    /// </summary>
    /// <param name="target">The destination, which must be at least <see cref="Bytes"/> bytes long.</param>
    public void Write(Span<byte> target)
    {
        target[..Bytes].Clear();
        for (int i = 0; i < Nonces.Length; i++) BinaryPrimitives.WriteUInt32LittleEndian(target[(i * sizeof(uint))..], Nonces[i]);
    }

    /// <summary>Reads a list in the format of <see cref="Write"/>. Returns an empty list if the source is shorter than <see cref="Bytes"/> bytes.</summary>
    public static PastLives Read(ReadOnlySpan<byte> source)
    {
        if (source.Length < Bytes) return default;
        Span<uint> nonces = stackalloc uint[Max];
        int count = 0;
        for (int i = 0; i < Max; i++)
        {
            nonces[i] = BinaryPrimitives.ReadUInt32LittleEndian(source[(i * sizeof(uint))..]);
            if (nonces[i] != 0) count = i + 1;
        }

        return new PastLives(nonces[..count]);
    }
}
