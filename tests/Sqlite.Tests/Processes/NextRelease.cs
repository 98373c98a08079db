using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using ReplicatedSqlite;

namespace DEngine.Sqlite.Tests.Processes;

/// <summary>
/// The next release of examples/sqlite, which adds a full-text index. This assembly runs it as a program, with the example's arguments. If there is a file
/// "migration.sql" next to the configuration, that replaces the migration, and an empty one leaves the example at its first version.
/// </summary>
internal sealed class NextRelease : Shop
{
    private static string s_migration = """
        CREATE VIRTUAL TABLE search USING fts5(note, content = orders, content_rowid = id);
        INSERT INTO search (search) VALUES ('rebuild');
        CREATE TRIGGER indexed AFTER INSERT ON orders BEGIN INSERT INTO search (rowid, note) VALUES (new.id, new.note); END
        """;

    public NextRelease()
    {
        if (s_migration != "") AddMigration(2, s_migration);
    }

    public static Task Main(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        string migration = Path.Combine(Path.GetDirectoryName(builder.Configuration["config"])!, "migration.sql");
        if (File.Exists(migration)) s_migration = File.ReadAllText(migration);
        builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
        builder.Services.AddDEngine(builder.Configuration["config"]!).AddDEngineHttpApi().AddDEngineSqlite<NextRelease>("shop");
        WebApplication app = builder.Build();
        app.UseDEngineErrors();
        app.MapShop(app.Services.GetRequiredService<IReplicated<NextRelease>>());
        return app.RunAsync();
    }
}
