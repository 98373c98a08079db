using System.Data.Common;

namespace DEngine.EntityFrameworkCore.Specification;

/// <summary>A new, empty database, which is deleted on disposal. Its two implementations are the only difference between the two runs.</summary>
internal interface IDatabaseUnderTest : IDisposable
{
    DbConnection CreateConnection();

    /// <summary>Configures a context to use the connection, or to create its own if that is null.</summary>
    DbContextOptionsBuilder Configure(DbContextOptionsBuilder options, DbConnection? connection);
}
