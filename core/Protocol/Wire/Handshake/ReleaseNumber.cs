using System.Globalization;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Wire.Greeting;

/// <summary>
/// The release that one side of a connection runs, without its patch number. Only adjacent releases talk to each other. The newer side decides, because only
/// it knows which release came before it.
/// </summary>
internal readonly record struct ReleaseNumber(byte Major, byte Minor)
{
    public static ReleaseNumber Current => new(0, 9);

    /// <summary>Gets the release before <see cref="Current"/>, which is the oldest that this one talks to.</summary>
    public static ReleaseNumber Previous => new(0, 8);

    /// <summary>Gets the value in a handshake of release 0.8 or older, which has no release number.</summary>
    public static ReleaseNumber None => default;

    public bool IsBefore(ReleaseNumber other) => (Major, Minor).CompareTo((other.Major, other.Minor)) < 0;

    /// <summary>Explains why the other side of a connection, which runs this release, cannot talk to <see cref="Current"/>, and what to install.</summary>
    /// <param name="other">The other side, such as <c>node 2</c>.</param>
    public string DescribeMismatch(string other) => Current.IsBefore(this)
        ? $"{other} runs DEngine {this}, which does not work with {Current}; install {this} here, or the release before it"
        : $"{other} runs {(this == None ? $"a release before DEngine {Previous}" : $"DEngine {this}")}, which does not work with {Current}; "
            + $"install {Previous} or {Current} there";

    /// <summary>Explains a mismatch with a peer. It adds a warning, because upgrading that peer may complete the majority that ends a rollback.</summary>
    public string DescribePeerMismatch(NodeId peer) => DescribeMismatch($"node {peer.Value}")
        + (Current.IsBefore(this) ? "" : $". Save a backup first, because the old release cannot use the data once a majority runs {Current}");

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Major}.{Minor}");
}
