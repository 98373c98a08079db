using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace DEngine.EntityFrameworkCore.Specification;

/// <summary>The reference: a file, with EF Core's own SQLite provider.</summary>
internal sealed class PlainDatabase : IDatabaseUnderTest
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-plain-");

    private string ConnectionString => $"Data Source={Path.Combine(_directory.FullName, "plain.db")};Pooling=False";

    public DbConnection CreateConnection() => new SqliteConnection(ConnectionString);

    public DbContextOptionsBuilder Configure(DbContextOptionsBuilder options, DbConnection? connection) =>
        connection is null ? options.UseSqlite(ConnectionString) : options.UseSqlite(connection);

    public void Dispose() => _directory.Delete(recursive: true);
}
