using System.Globalization;

namespace DEngine.Protocol.Identity;

/// <summary>
/// What log, snapshots and messages may hold, named by the first version of DEngine that can read it: 0.1, 0.2 and so on. A cluster writes nothing of a newer
/// level until an operator has raised its own, and that takes every member's program to be new enough. So the nodes of a cluster are updated one by one.
/// </summary>
/// <param name="Major">First number of the version.</param>
/// <param name="Minor">Second number of the version.</param>
public readonly record struct FeatureLevel(byte Major, byte Minor) : IComparable<FeatureLevel>
{
    /// <summary>Of this program: it reads everything up to this level. Only a version that adds to a format raises it.</summary>
    public static FeatureLevel Newest => Fifth;

    /// <summary>The first that was published: every program knows it.</summary>
    public static FeatureLevel First => new(0, 1);

    /// <summary>Adds history, transactions and leases to the store, and versions and halts to state machines.</summary>
    public static FeatureLevel Second => new(0, 2);

    /// <summary>An order names its caller, only a user opens a session while logins are required, and only granted leases count against their limit.</summary>
    public static FeatureLevel Third => new(0, 3);

    /// <summary>Adds services with their timers, events and callers, and gives entries a date.</summary>
    public static FeatureLevel Fourth => new(0, 4);

    /// <summary>Messages have tagged extensions, and a refusal names its cause.</summary>
    public static FeatureLevel Fifth => new(0, 5);

    /// <summary>Readable by every version, or not known.</summary>
    public static FeatureLevel None => default;

    /// <summary>As it is written: the major number in the upper byte.</summary>
    public ushort Value => (ushort)((Major << 8) | Minor);

    /// <summary>This program cannot read what is of this level.</summary>
    public bool IsNewer => this > Newest;

    public static bool operator <(FeatureLevel left, FeatureLevel right) => left.CompareTo(right) < 0;

    public static bool operator >(FeatureLevel left, FeatureLevel right) => left.CompareTo(right) > 0;

    public static bool operator <=(FeatureLevel left, FeatureLevel right) => left.CompareTo(right) <= 0;

    public static bool operator >=(FeatureLevel left, FeatureLevel right) => left.CompareTo(right) >= 0;

    /// <summary>Reads <see cref="Value"/>.</summary>
    public static FeatureLevel From(ushort value) => new((byte)(value >> 8), (byte)value);

    /// <summary>Says what is needed to read something of a newer level.</summary>
    /// <param name="what">Example: <c>The log</c>.</param>
    public string Refusal(string what) => Refusal(what, Newest);

    internal string Refusal(string what, FeatureLevel known) =>
        $"{what} is of feature level {this}, and this program reads up to {known}. Nothing has been changed. Install DEngine {this} or later.";

    public int CompareTo(FeatureLevel other) => Value.CompareTo(other.Value);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Major}.{Minor}");
}
