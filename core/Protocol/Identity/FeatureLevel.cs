using System.Globalization;

namespace DEngine.Protocol.Identity;

/// <summary>
/// A feature level: the set of formats and commands that a cluster may use in its log, snapshots and messages. A level is named after the first DEngine version
/// that can read it: 0.1, 0.2 and so on.
/// </summary>
/// <remarks>
/// A cluster writes nothing of a newer level until an operator raises its level, which requires every member to run a version that supports it. This allows
/// rolling upgrades. A cluster raises a level below that of the previous release by itself.
/// </remarks>
/// <param name="Major">The major version number.</param>
/// <param name="Minor">The minor version number.</param>
public readonly record struct FeatureLevel(byte Major, byte Minor) : IComparable<FeatureLevel>
{
    /// <summary>Gets the highest feature level that this version of DEngine can read. It increases only in versions that extend a format.</summary>
    public static FeatureLevel Newest => Seventh;

    /// <summary>Gets feature level 0.1, the first released level, which every version of DEngine supports.</summary>
    public static FeatureLevel First => new(0, 1);

    /// <summary>
    /// Gets feature level 0.2, which adds transactions, leases and key history (MVCC) to the store. It also lets a state machine declare a version number, and
    /// halt (stop applying commands) after a fault while its node keeps running.
    /// </summary>
    public static FeatureLevel Second => new(0, 2);

    /// <summary>
    /// Gets feature level 0.3. From this level on, a request to change the membership identifies its sender, only an authenticated user can open a session
    /// while authentication is enabled, and the limit on the number of leases counts only explicitly granted ones, not those created for a put with a TTL.
    /// </summary>
    public static FeatureLevel Third => new(0, 3);

    /// <summary>
    /// Gets feature level 0.4, which adds replicated services with their timers and events, and records a command's caller and a log entry's date.
    /// </summary>
    public static FeatureLevel Fourth => new(0, 4);

    /// <summary>
    /// Gets feature level 0.5, which adds services' calls to external systems, timers that fire at a given date, quotas, tagged extension fields in messages,
    /// and the reporting of why a command was rejected.
    /// </summary>
    public static FeatureLevel Fifth => new(0, 5);

    /// <summary>
    /// Gets feature level 0.8, which changes the rules for the SQL and the replies of a replicated SQLite database. There are no levels 0.6 and 0.7.
    /// </summary>
    public static FeatureLevel Sixth => new(0, 8);

    /// <summary>Gets feature level 0.9, which has every change of release 0.9.0 that release 0.8.0 could not read, or would apply differently.</summary>
    public static FeatureLevel Seventh => new(0, 9);

    /// <summary>Gets the value for no feature level: either every version of DEngine can read the data, or the level is unknown.</summary>
    public static FeatureLevel None => default;

    /// <summary>Gets the level of the previous release. A leader raises a lower level to this one before it serves requests.</summary>
    internal static FeatureLevel OldestServed => Sixth;

    /// <summary>Gets the serialized form of the level, with the major number in the high byte.</summary>
    public ushort Value => (ushort)((Major << 8) | Minor);

    /// <summary>Gets whether this level is newer than <see cref="Newest"/>, so that this version of DEngine cannot read its data.</summary>
    public bool IsNewer => this > Newest;

    /// <summary>Returns whether the left feature level is lower than the right one.</summary>
    public static bool operator <(FeatureLevel left, FeatureLevel right) => left.CompareTo(right) < 0;

    /// <summary>Returns whether the left feature level is higher than the right one.</summary>
    public static bool operator >(FeatureLevel left, FeatureLevel right) => left.CompareTo(right) > 0;

    /// <summary>Returns whether the left feature level is lower than or equal to the right one.</summary>
    public static bool operator <=(FeatureLevel left, FeatureLevel right) => left.CompareTo(right) <= 0;

    /// <summary>Returns whether the left feature level is higher than or equal to the right one.</summary>
    public static bool operator >=(FeatureLevel left, FeatureLevel right) => left.CompareTo(right) >= 0;

    /// <summary>Creates a feature level from its serialized <see cref="Value"/>.</summary>
    public static FeatureLevel From(ushort value) => new((byte)(value >> 8), (byte)value);

    /// <summary>Returns an error message that says which version of DEngine is required to read data of this level.</summary>
    /// <param name="what">The subject of the message, such as <c>The log</c>.</param>
    public string Refusal(string what) => UnsupportedMessage(what, Newest);

    internal string UnsupportedMessage(string what, FeatureLevel known) =>
        $"{what} requires feature level {this}, but this version supports only up to {known}. Nothing was changed. Install DEngine {this} or later.";

    /// <inheritdoc/>
    public int CompareTo(FeatureLevel other) => Value.CompareTo(other.Value);

    /// <summary>Returns the level as a version number, such as <c>0.5</c>.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Major}.{Minor}");
}
