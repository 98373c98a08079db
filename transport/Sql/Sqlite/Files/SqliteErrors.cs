using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Json;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Tells the failures that every node has, which reject a command, from those of one node, which halt its replica.</summary>
internal static class SqliteErrors
{
    public static bool IsSameOnEveryNode(Exception failure) => failure switch
    {
        // An R*Tree reports SQLITE_LOCKED when a statement changes it while reading it. Locks of other connections cause SQLITE_BUSY instead.
        SqliteException sql => MayBeOutdatedIndex(sql) || PrimaryCode(sql)
            is raw.SQLITE_ERROR or raw.SQLITE_CONSTRAINT or raw.SQLITE_MISMATCH or raw.SQLITE_TOOBIG or raw.SQLITE_RANGE or raw.SQLITE_AUTH
            or raw.SQLITE_LOCKED,
        _ => CommandFailures.IsDeterministic(failure),
    };

    /// <summary>Returns whether the file is corrupted. A connection that runs the application's SQL must have extended result codes enabled.</summary>
    public static bool IsCorruption(SqliteException failure) =>
        PrimaryCode(failure) is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB && !MayBeOutdatedIndex(failure);

    /// <summary>Converts a failure of this node to the exception that tells the engine how to recover.</summary>
    public static IOException ToLocalFailure(SqliteException failure, string path) =>
        PrimaryCode(failure) == raw.SQLITE_FULL ? new DiskFullException($"The disk that holds the database {path} is full. Free some space.", failure)
        : IsCorruption(failure) ? Corrupted(path, failure.Message)
        : new IOException($"The database {path} could not be read or written: {failure.Message}", failure);

    public static DiskFullException TemporaryDirectoryFull(SqliteException failure) => new(
        $"SQLite's temporary directory {Volumes.TemporaryDirectory} is full. Free some space there, or set SQLITE_TMPDIR to a larger volume.", failure);

    public static SqliteException QueryOutOfSpace() => new(
        "SQLite Error 13: 'database or disk is full'. The query's temporary files do not fit. Free some space on the disk that holds the database, or in "
        + $"SQLite's temporary directory {Volumes.TemporaryDirectory}, which is used when that disk is nearly full.", raw.SQLITE_FULL);

    /// <summary>Returns the exception as applications know it from Microsoft.Data.Sqlite, which does not enable extended result codes.</summary>
    public static SqliteException WithPrimaryCode(SqliteException failure) => new(
        failure.Message.Replace($"Error {failure.SqliteErrorCode}:", $"Error {PrimaryCode(failure)}:", StringComparison.Ordinal),
        PrimaryCode(failure), failure.SqliteExtendedErrorCode);

    public static StorageDamagedException Corrupted(string path, string cause) => new($"The database {path} is corrupted: {cause}");

    /// <summary>
    /// SQLite reports the same code for an FTS5 index that the application has not kept up to date, and for a corrupted virtual table. Only a scan could tell
    /// them apart, and any caller could trigger it repeatedly. So the error goes to the caller, and the replica comparison halts a node that differs.
    /// </summary>
    private static bool MayBeOutdatedIndex(SqliteException failure) => failure.SqliteExtendedErrorCode == raw.SQLITE_CORRUPT_VTAB;

    /// <summary>With extended result codes enabled, an exception has the extended code in both properties.</summary>
    private static int PrimaryCode(SqliteException failure) => failure.SqliteErrorCode & 0xFF;
}
