namespace DEngine.Bench.Library;

/// <summary>The systems that the benchmark compares. The twin is a second cluster of the release, which shows how much equal clusters differ.</summary>
internal enum LibrarySystem { Today, Release, Twin, DotNext }

internal static class LibrarySystemExtensions
{
    public static string Title(this LibrarySystem system) => system switch
    {
        LibrarySystem.Today => "DEngine",
        LibrarySystem.Release => "release",
        LibrarySystem.Twin => "release again",
        _ => "dotNext",
    };

    /// <summary>Returns whether the system runs on the libraries that <c>--release</c> names.</summary>
    public static bool IsRelease(this LibrarySystem system) => system is LibrarySystem.Release or LibrarySystem.Twin;

    /// <summary>dotNext's TCP transport does not forward commands to the leader, and services and batches are features of DEngine.</summary>
    public static bool Runs(this LibrarySystem system, LibraryCase line) =>
        system != LibrarySystem.DotNext || line is { IsAtFollower: false, IsService: false, BatchSize: 1 };
}
