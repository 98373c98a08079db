using System.Data.Common;
using System.Text.Json;
using Dapper;
using DEngine.Sqlite.Tests.Provider;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;
using static DEngine.Sqlite.Tests.RemoteSql.RemoteConnectionTests;

namespace DEngine.Sqlite.Tests.RemoteSql;

public sealed class RemotePermissionTests
{
    private static readonly (string User, ServiceAccess Access)[] Users =
        [("reader", ServiceAccess.Queries), ("writer", ServiceAccess.Queries | ServiceAccess.Commands), ("migrator", ServiceAccess.All)];

    /// <summary>Each kind of operation, in every way that a connection can send it.</summary>
    private static readonly (char Kind, Action<DEngineConnection> Run)[] Operations =
    [
        ('q', db => db.Query("SELECT * FROM notes")),
        ('q', db => db.Query("BEGIN; SELECT * FROM notes; SAVEPOINT a; COMMIT")),
        ('w', db => db.Execute("DELETE FROM notes")),
        ('w', db => db.Query("SELECT 1; WITH old AS (SELECT 1) UPDATE notes SET text = 'x' RETURNING id")),
        ('w', db => InTransaction(db, "DELETE FROM notes")),
        ('w', db => Propose(db, "DELETE FROM notes")),
        ('s', db => db.Execute("DROP TABLE IF EXISTS other")),
        ('s', db => db.Execute("PRAGMA foreign_keys = OFF; DELETE FROM notes; PRAGMA foreign_keys = ON")),
        ('s', db => InTransaction(db, "DROP TABLE IF EXISTS other")),
        ('s', db => Propose(db, "DROP TABLE IF EXISTS other")),
    ];

    [Theory]
    [InlineData(RemoteSqlAccess.AdministratorsRead, "qe", "anonymous: reader: writer: migrator: root:qe")]
    [InlineData(RemoteSqlAccess.Read, "qe", "anonymous: reader:q writer:q migrator:q root:qe")]
    [InlineData(RemoteSqlAccess.ReadWrite, "qwse", "anonymous: reader:q writer:qw migrator:qws root:qwse")]
    public async Task Each_caller_may_do_what_the_database_and_its_roles_allow(RemoteSqlAccess access, string withoutAuthentication, string expected)
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve(access);
        Assert.Equal(withoutAuthentication, AllowedFor("anonymous"));
        await EnableAuthenticationAsync(cluster);
        Assert.Equal(expected, string.Join(' ', expected.Split(' ').Select(cell => cell.Split(':')[0]).Select(user => $"{user}:{AllowedFor(user)}")));
        Assert.Throws<UnauthenticatedException>(() => cluster.Connect(options: ",user=root,password=wrong"));

        string AllowedFor(string user) => string.Concat(Operations
            .Append((Kind: 'e', Run: _ => Export(OptionsOf(user))))
            .GroupBy(operation => operation.Kind, operation => IsAllowed(user, operation.Run))
            .Where(outcomes => Assert.Single(outcomes.Distinct()))
            .Select(outcomes => outcomes.Key));

        static string OptionsOf(string user) => user == "anonymous" ? "" : $",user={user},password=secret";

        void Export(string options) => Assert.NotEmpty(RemoteExport.Read(SqlExportTests.Reach(cluster, options), CancellationToken.None));

        bool IsAllowed(string user, Action<DEngineConnection> run)
        {
            try
            {
                using DEngineConnection db = cluster.Connect(options: OptionsOf(user));
                run(db);
                return true;
            }
            catch (DEngineException rejection) when (user == "anonymous" ? rejection is UnauthenticatedException or PermissionDeniedException
                : rejection is PermissionDeniedException)
            {
                return false;
            }
        }
    }

    [Fact]
    public async Task A_writer_cannot_change_the_schema_by_calling_it_a_write_and_a_reader_cannot_take_the_lock()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        await EnableAuthenticationAsync(cluster);
        DEngineConnection writer = cluster.Connect(options: ",user=writer,password=secret");
        var disguised = new StatementList(ListKind.Delete, [new(StatementAction.Run, "DELETE FROM notes; DROP TABLE notes", [])], [new(0, [])]);
        await Assert.ThrowsAsync<Microsoft.Data.Sqlite.SqliteException>(
            async () => await writer.Session.SendAsync(disguised, Waiting.Limit, blocks: false, CancellationToken.None));

        await cluster.Connect(options: ",user=reader,password=secret").ExecuteAsync("BEGIN IMMEDIATE");
        Assert.Equal(1, await writer.ExecuteAsync("INSERT INTO notes (text) VALUES ('not delayed')", commandTimeout: 5));
    }

    [Fact]
    public async Task Writes_are_audited_without_their_values_and_a_revocation_applies_to_an_open_transaction()
    {
        using var loggers = new RecordingLoggers();
        await using ProviderCluster cluster = await StartAsync(Schema, services: new() { LoggerFactory = loggers });
        cluster.Serve();
        await EnableAuthenticationAsync(cluster);
        DEngineConnection db = cluster.Connect(options: ",user=writer,password=secret");
        await db.ExecuteAsync("BEGIN; INSERT /* private */ INTO notes VALUES (4711, 'private'), (NULL, @text)", new { text = "private too" });
        await Waiting.UntilAsync(() => Records().Any());
        JsonElement record = Assert.Single(Records());
        Assert.Equal(
            ["writer", "db", "sql_write", "INSERT INTO notes VALUES (?, ?), (NULL, @text)"],
            ((string[])["user", "service", "operation", "sql"]).Select(name => record.GetProperty(name).GetString()));
        await Assert.ThrowsAnyAsync<DbException>(
            () => db.ExecuteAsync("""UPDATE "notes" SET "text" = "private", "id" = "notes"."id" WHERE id IN ("private")"""));
        await Waiting.UntilAsync(() => Records().Count() == 2);
        Assert.Equal("""UPDATE "notes" SET "text" = ?, "id" = "notes"."id" WHERE id IN (?)""", Records().Last().GetProperty("sql").GetString());

        await cluster.Nodes[1].Client.Auth.RevokeRoleAsync("writer", "writer");
        await Assert.ThrowsAsync<PermissionDeniedException>(() => db.ExecuteAsync("COMMIT"));
        await db.CloseAsync();
        Assert.Equal(1, await cluster.Open().ExecuteScalarAsync<int>("INSERT INTO notes (text) VALUES ('first') RETURNING id"));

        IEnumerable<JsonElement> Records() => loggers.LinesOf("DEngine.Audit")
            .Select(line => JsonElement.Parse(line[line.IndexOf('{', StringComparison.Ordinal)..]))
            .Where(line => line.GetProperty("event").GetString() == "sql");
    }

    internal static async Task EnableAuthenticationAsync(ProviderCluster cluster)
    {
        StoreAuth auth = cluster.Nodes[1].Client.Auth;
        await auth.AddUserAsync("root", "secret");
        await auth.GrantRoleAsync("root", "root");
        foreach ((string user, ServiceAccess access) in Users)
        {
            await auth.AddUserAsync(user, "secret");
            await auth.AddRoleAsync(user);
            await auth.GrantServicePermissionAsync(user, "db", access);
            await auth.GrantRoleAsync(user, user);
        }

        await auth.EnableAsync();
    }

    private static void InTransaction(DEngineConnection db, string sql)
    {
        using DEngineTransaction transaction = db.BeginTransaction();
        db.Execute(sql);
        transaction.Commit();
    }

    internal static void Propose(DEngineConnection db, string sql)
    {
        var script = new ScriptBuilder();
        script.AddScript(sql);
        _ = db.Session.SendAsync(script.Build(), Waiting.Limit, blocks: true, CancellationToken.None).AsTask().GetAwaiter().GetResult();
    }
}
