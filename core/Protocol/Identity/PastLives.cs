using System.Buffers.Binary;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Identity;

/// <summary>
/// The nonces of a directory's lives before the present one, the latest first, as many as <see cref="Max"/>. An image of the directory that has been started a
/// few times has a count of starts that looks like progress, but another past (Z4).
/// </summary>
public readonly struct PastLives : IEquatable<PastLives>
{
    /// <summary>So many are remembered.</summary>
    public const int Max = 32;

    /// <summary>Bytes that <see cref="Write"/> takes.</summary>
    public const int Bytes = Max * sizeof(uint);

    private readonly uint[]? _nonces;

    /// <param name="nonces">The latest first, <see cref="Max"/> at most.</param>
    public PastLives(params ReadOnlySpan<uint> nonces)
    {
        Invariant.Holds(nonces.Length <= Max, "a past is as long as is remembered", nonces.Length, Max);
        _nonces = nonces.IsEmpty ? null : nonces.ToArray();
    }

    private ReadOnlySpan<uint> Nonces => _nonces;

    public static bool operator ==(PastLives left, PastLives right) => left.Equals(right);

    public static bool operator !=(PastLives left, PastLives right) => !left.Equals(right);

    /// <summary>The past of the life that follows one which has this past.</summary>
    public PastLives After(Incarnation ended) => ended.IsNone ? this : new PastLives([ended.Nonce, .. Nonces[..Math.Min(Nonces.Length, Max - 1)]]);

    /// <summary>The nonce of the life so many starts ago, 1 and up; 0: not known.</summary>
    public uint NonceBefore(uint starts) => starts - 1 < Nonces.Length ? Nonces[(int)starts - 1] : 0;

    public bool Equals(PastLives other) => ReferenceEquals(_nonces, other._nonces) || Nonces.SequenceEqual(other.Nonces);

    public override bool Equals(object? obj) => obj is PastLives other && Equals(other);

    public override int GetHashCode() => (int)NonceBefore(1);

    public override string ToString() => string.Join(' ', _nonces?.Select(nonce => nonce.ToString("x8", System.Globalization.CultureInfo.InvariantCulture)) ?? []);

    /// <summary>Writes all of them, little-endian; what there is none of is 0.</summary>
    /// <param name="target">At least <see cref="Bytes"/>.</param>
    public void Write(Span<byte> target)
    {
        target[..Bytes].Clear();
        for (int i = 0; i < Nonces.Length; i++) BinaryPrimitives.WriteUInt32LittleEndian(target[(i * sizeof(uint))..], Nonces[i]);
    }

    /// <summary>Reads what <see cref="Write"/> wrote. None of it, where there are fewer than <see cref="Bytes"/>.</summary>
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
