using System.Globalization;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

internal static class ProviderErrors
{
    /// <summary>Creates an error that SQLite itself would report, in the form that Microsoft.Data.Sqlite gives it.</summary>
    public static SqliteException Create(int code, string message) =>
        new(string.Create(CultureInfo.InvariantCulture, $"SQLite Error {code}: '{message}'."), code);
}
