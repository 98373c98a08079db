using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// The 96-bit hash of an idempotency key. Among ten million keys, a new key collides with a probability of about 10^-22. An attacker can construct collisions,
/// so only the hashes of one owner are compared with each other.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct KeyHash(ulong High, uint Low) : IComparable<KeyHash>
{
    /// <param name="key">The key in either of its <see cref="KeySpellings"/>, without its owner.</param>
    public static KeyHash Of(string key)
    {
        UInt128 hash = XxHash128.HashToUInt128(Encoding.UTF8.GetBytes(KeySpellings.Unquote(key) ?? key));
        return new((ulong)(hash >> 64), (uint)hash);
    }

    public int CompareTo(KeyHash other) => High != other.High ? High.CompareTo(other.High) : Low.CompareTo(other.Low);
}
