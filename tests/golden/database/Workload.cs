using System.Globalization;
using Microsoft.Data.Sqlite;

namespace DEngine.Golden;

/// <summary>Sends the commands of the golden data, and describes their results and the state as lines of text.</summary>
internal sealed class Workload(EmbeddedEngine engine)
{
    public const string DatabaseName = "notebook", MeterName = "meter";

    private static readonly string[] Queries =
    [
        "PRAGMA user_version",
        "SELECT * FROM notes ORDER BY id",
        "SELECT seq FROM sqlite_sequence WHERE name = 'notes'",
        "SELECT rowid, quote(cents) FROM prices ORDER BY rowid",
        "SELECT rowid, length(content), hex(substr(content, 1, 8)), quote(weight) FROM attachments ORDER BY rowid",
        "SELECT rowid, text FROM search('tea OR milk') ORDER BY rowid",
    ];

    private IReplicated<Notebook> Database => engine.StateMachine<Notebook>(DatabaseName);

    private IReplicated<Meter> Meter => engine.StateMachine<Meter>(MeterName);

    public static EngineServices Services(int version = Notebook.LastVersion, Action? sync = null) => new()
    {
        StateMachines = { [DatabaseName] = () => new Notebook(version), [MeterName] = () => new Meter(sync ?? (() => { })) },
    };

    /// <summary>Sends each command. The results depend on the rules for SQL, not on the rows.</summary>
    public async Task<List<string>> SendCommandsAsync()
    {
        string round = (await Meter.ReadAsync(Consistency.Linearizable, meter => meter.Sum)).ToString(CultureInfo.InvariantCulture);
        string[] texts = [$"green tea {round}", $"black tea {round}", $"milk {round}"];
        const string Insert = "INSERT INTO notes (text) VALUES";
        return
        [
            await SendAsync("typed command", new AddNote("caf\u00e9 'au lait'")),
            await SendAsync("parameters", new RunSql($"{Insert} (?1), (?2), (?3)", texts)),
            await SendAsync("unused argument", new RunSql($"{Insert} (?1)", "used", "unused")),
            await SendAsync("constraint", new RunSql($"{Insert} ('before the constraint'); {Insert} ('')")),
            await SendAsync("now", new RunSql($"{Insert} (datetime('now'))")),
            await SendAsync("last_insert_rowid", new RunSql($"{Insert} ('parent'); {Insert} ('child of ' || last_insert_rowid())")),
            await SendAsync("anonymous parameter", new RunSql($"{Insert} (?)", "anonymous")),
            await SendAsync("named parameter", new RunSql($"{Insert} (@name)", "named")),
            await SendAsync("analyze", new RunSql($"{Insert} ('analyzed'); ANALYZE")),
            await SendAsync("skipped parameter", new RunSql($"{Insert} (?1 || ?2); {Insert} (?1 || ?3)", "one", "two", "three")),
            await SendAsync("surplus parameters", new DeleteNotes(texts)),
            await SendAsync("large insert", new RunSql("""
                WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 100)
                INSERT INTO attachments SELECT CAST(printf('%-3000d', n) AS BLOB), n / 4.0 FROM numbers
                """)),
            await SendAsync("large delete", new RunSql("DELETE FROM attachments WHERE weight NOT IN (0.25, 12, 25)")),

            // In 0.7.0, a connection that has not read the index yet writes different bytes in a rebuild, so its replica diverges.
            await SendAsync("rebuild", new RunSql("SELECT count(*) FROM search('tea'); INSERT INTO search (search) VALUES ('rebuild')")),
            $"single command: {BitConverter.ToInt64((await Meter.ProposeBytesAsync(new byte[] { 7 })).Span)}",
            $"batch: {string.Join(' ', (await Meter.ProposeBatchAsync([new byte[] { 1 }, new byte[] { 2 }, new byte[] { 3 }])).Select(ToNumber))}",
        ];

        static long ToNumber(ReadOnlyMemory<byte> reply) => BitConverter.ToInt64(reply.Span);
    }

    public Task<string> MigrateAsync() => DescribeAsync("migration", () => Database.MigrateAsync());

    /// <summary>Sends a command that changes nothing, and waits until the replicas of the database have been compared after it.</summary>
    public async Task CompareReplicasAsync()
    {
        long before = (await engine.GetStatusAsync()).AppliedIndex;
        await Database.SendAsync(new RunSql("SELECT 1"));
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while ((await engine.GetStateMachineAsync(DatabaseName)).Status.ComparedIndex <= before) await Task.Delay(20, timeout.Token);
    }

    public async Task<List<string>> DescribeStateAsync() =>
    [
        .. await Database.QueryAsync(connection => Queries.SelectMany(sql => Read(connection, sql).Prepend(sql)).ToList()),
        $"meter: {await Meter.ReadAsync(Consistency.Linearizable, meter => meter.Sum)}",
    ];

    private static IEnumerable<string> Read(SqliteConnection connection, string sql)
    {
        using SqliteCommand command = connection.CreateCommand();
        command.CommandText = sql;
        using SqliteDataReader row = command.ExecuteReader();
        while (row.Read()) yield return $"  {string.Join(" | ", Enumerable.Range(0, row.FieldCount).Select(row.GetString))}";
    }

    private static async Task<string> DescribeAsync<TReply>(string name, Func<ValueTask<TReply>> send)
    {
        try
        {
            return $"{name}: {await send()}";
        }
        catch (SqlCommandException failure)
        {
            return $"{name}: failed with code {failure.SqliteExtendedErrorCode}";
        }
        catch (ApplyFailedException failure)
        {
            return $"{name}: failed with {failure.ExceptionType}";
        }
    }

    private Task<string> SendAsync<TReply>(string name, ICommand<TReply> command) => DescribeAsync(name, () => Database.SendAsync(command));
}
