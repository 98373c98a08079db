using System.IO.Hashing;
using System.Text;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Identifies the SQLite library that this process has loaded. Different libraries can give the same SQL different results.</summary>
internal static class SqliteLibrary
{
    public const string BundledName = "e_sqlite3";

    /// <summary>The compile options that can change results. The others differ between the platforms of one package, for example in the compiler.</summary>
    private static readonly string[] RelevantOptions = ["CASE_SENSITIVE_LIKE", "DQS", "ENABLE_", "LIKE_", "OMIT_"];

    /// <summary>Gets a text such as "SQLite 3.53.4 (build 0a1b2c3d)". Nodes compare it through the log, so its format must never change.</summary>
    public static string Identity => field ??= ReadIdentity();

    /// <summary>Gets whether the functions that SQLitePCLRaw does not expose can be imported. Call it after a connection has been created.</summary>
    public static bool IsBundled => raw.GetNativeLibraryName() == BundledName;

    private static string ReadIdentity()
    {
        using SqliteConnection connection = Connections.Open(":memory:", SqliteOpenMode.Memory);
        IEnumerable<string> options = connection.Select("PRAGMA compile_options", static row => row.GetString(0))
            .Where(static option => Array.Exists(RelevantOptions, prefix => option.StartsWith(prefix, StringComparison.Ordinal)));
        string build = string.Join(' ', [.. connection.Select("SELECT sqlite_source_id()", static row => row.GetString(0)), .. options]);
        return $"SQLite {connection.ServerVersion} (build {XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(build)):x8})";
    }
}
