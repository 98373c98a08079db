using DEngine.Bench.Library.Nodes;

namespace DEngine.Bench.Library;

/// <summary>The systems that the benchmark compares. The twin is a second cluster of the release, which shows how much equal clusters differ.</summary>
internal enum LibrarySystem { Today, Release, Twin, DotNext, PlainSqlite, Dqlite }

internal static class LibrarySystemExtensions
{
    public static string Title(this LibrarySystem system) => system switch
    {
        LibrarySystem.Today => "DEngine",
        LibrarySystem.Release => "release",
        LibrarySystem.Twin => "release again",
        LibrarySystem.DotNext => "dotNext",
        LibrarySystem.PlainSqlite => "plain SQLite",
        _ => "dqlite",
    };

    /// <summary>Returns whether the system runs on the libraries that <c>--release</c> names.</summary>
    public static bool IsRelease(this LibrarySystem system) => system is LibrarySystem.Release or LibrarySystem.Twin;

    public static bool Runs(this LibrarySystem system, LibraryCase line) => system switch
    {
        // dotNext's TCP transport does not forward commands to the leader, and services and batches are features of DEngine.
        LibrarySystem.DotNext => line is { IsAtFollower: false, Kind: NodeKind.StateMachine, BatchSize: 1 },
        LibrarySystem.PlainSqlite => line.Sql != SqlOperation.None,

        // dqlite runs every query at the leader, and has no provider for EF Core.
        LibrarySystem.Dqlite => line is { Kind: NodeKind.Database, Sql: SqlOperation.Insert or SqlOperation.LinearizableLookup },
        _ => true,
    };
}
