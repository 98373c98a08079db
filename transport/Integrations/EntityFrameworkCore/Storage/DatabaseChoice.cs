using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace DEngine.EntityFrameworkCore;

/// <summary>Rejects whatever would choose a second database for a context on a replicated database. Ignoring it would mix up tenants, or test data.</summary>
internal static class DatabaseChoice
{
    public static void Validate(IDbContextOptions options, string name)
    {
        RelationalOptionsExtension relational = RelationalOptionsExtension.Extract(options);
        if (relational.Connection is not null) throw Conflict(name, "its own connection", "Remove it from UseSqlite, also in OnConfiguring.");
        if (!string.IsNullOrEmpty(relational.ConnectionString)) throw Conflict(name, "a connection string", "Remove it from UseSqlite, also in OnConfiguring.");

        // Such an interceptor can set the connection string, or replace the connection.
        if (options.FindExtension<CoreOptionsExtension>()?.Interceptors?.FirstOrDefault(static one => one is IDbConnectionInterceptor) is { } interceptor)
            throw Conflict(name, $"the connection interceptor {interceptor.GetType().Name}", "It opens no connection, so remove the interceptor.");
    }

    /// <remarks>The message omits the connection string, which can contain a password.</remarks>
    public static InvalidOperationException Conflict(string name, string other, string remedy) => new(
        $"The context uses the replicated database \"{name}\", so it cannot also have {other}. {remedy} To give a test or a tenant its own data, see "
        + "\"Tests\" and \"Tenants\" in docs/guides/ef-core.md.");
}
