using System.Data.Common;
using System.Globalization;
using Dapper;
using Microsoft.Data.Sqlite;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;

namespace DEngine.Sqlite.Tests.Provider;

/// <summary>Runs the same random statements on three connections to one plain file, and on the three nodes of a cluster.</summary>
public sealed class RandomTransactionTests : IDisposable
{
    private const int Nodes = 3, Rounds = 25;
    private const string ForeignKeyError = "error 19/787 ";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("dengine-sqlite-");

    public void Dispose() => _folder.Delete(recursive: true);

    /// <summary>DENGINE_SQL_SEEDS sets the number of seeds.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Transactions_savepoints_and_failing_statements_give_the_results_and_rows_of_plain_SQLite(bool isRemote)
    {
        int seeds = int.TryParse(Environment.GetEnvironmentVariable("DENGINE_SQL_SEEDS"), CultureInfo.InvariantCulture, out int count)
            ? count
            : TestSize.Of(6, 100);
        await using ProviderCluster cluster = await StartAsync(TransactionGenerator.Schema, Nodes);
        cluster.Serve();
        List<string> all = [];
        for (int seed = 1; seed <= seeds; seed++)
        {
            List<string> history = [];
            Exception? failure = Record.Exception(() => Run(node => isRemote ? cluster.Connect(node) : cluster.Open((uint)node), seed, history));
            Assert.True(failure is null, $"Seed {seed}:\n{string.Join('\n', history)}\n{failure?.Message}");
            all.AddRange(history);
        }

        Assert.InRange(all.Count(line => line.Contains("-> error", StringComparison.Ordinal)), all.Count / 20, all.Count / 2);
    }

    private static string Dump(DbConnection db) => string.Join('\n', db
        .Query<string>("SELECT name FROM pragma_table_list WHERE type IN ('table', 'virtual') AND name GLOB '[a-z]*' AND name NOT LIKE '%schema' ORDER BY 1")
        .Select(table => $"{table}: {Describe(db, $"SELECT {(table == "sqlite_sequence" ? "* FROM sqlite_sequence" : $"rowid, * FROM {table}")} ORDER BY 1")}")
        .Append(Describe(db, "SELECT sql FROM sqlite_schema WHERE name GLOB '[a-z]*' ORDER BY name; SELECT rowid FROM search('tea OR milk') ORDER BY 1")));

    private void Run(Func<int, DEngineConnection> open, int seed, List<string> history)
    {
        var generator = new TransactionGenerator(seed);
        string path = Path.Combine(_folder.FullName, $"{seed}.db");
        Client[] clients = [.. Enumerable.Range(1, Nodes).Select(node => new Client(node, OpenPlain("", path), open(node), history))];
        try
        {
            clients[0].Plain.Execute($"PRAGMA journal_mode = WAL; {TransactionGenerator.Schema}");
            clients[0].Replicated.Execute(TransactionGenerator.DropAll + TransactionGenerator.Schema);
            for (int round = 0; round < Rounds; round++)
            {
                Client client = clients[generator.Next(Nodes)];
                if (generator.Next(3) > 0) RunTransaction(generator, client, bystander: clients[client.Node % Nodes]);
                else client.Run(generator.NextStatement(client.KnowsRowid, client.KnowsChanges, isInTransaction: false));
            }

            Assert.All(clients, client => Assert.Equal(Dump(client.Plain), Dump(client.Replicated)));
        }
        finally
        {
            Array.ForEach(clients, client => client.Dispose());
        }
    }

    private static void RunTransaction(TransactionGenerator generator, Client client, Client bystander)
    {
        client.Run(generator.Next(4) == 0 ? "SAVEPOINT whole" : "BEGIN IMMEDIATE");
        for (int left = generator.Next(12); left > 0; left--)
        {
            if (generator.Next(12) == 0) bystander.Run(generator.NextQuery());
            else client.Run(generator.NextStatement(client.KnowsRowid, client.KnowsChanges, isInTransaction: true));
        }

        bool hasCommitted = generator.Next(5) > 0
            && (client.Run(generator.Next(4) == 0 ? "RELEASE whole" : "COMMIT") || client.Run(TransactionGenerator.Repair + "COMMIT"));
        if (!hasCommitted) client.Run("ROLLBACK");
    }

    private sealed record Client(int Node, SqliteConnection Plain, DEngineConnection Replicated, List<string> History) : IDisposable
    {
        /// <summary>Gets whether last_insert_rowid() is defined. SQLite's own inserts affect it, and a failed log entry does not.</summary>
        public bool KnowsRowid { get; private set; }

        /// <summary>Gets whether the last statement was a successful write. SQLite's own statements can affect changes() at any other time.</summary>
        public bool KnowsChanges { get; private set; }

        public bool Run(string sql)
        {
            bool changesRows = sql.Split(' ')[0] is "INSERT" or "UPDATE" or "DELETE" && !sql.EndsWith("COMMIT", StringComparison.Ordinal);
            var values = new { text = $"tea {History.Count % 7}", real = History.Count / 4.0, blob = new[] { (byte)History.Count } };
            string expected = Describe(Plain, sql, values, changesRows);
            History.Add($"{Node}: {sql} -> {expected}");
            string actual = Describe(Replicated, sql, values, changesRows);

            // After a schema change, the error for a foreign key has a different text, which names the table.
            bool isSame = expected.StartsWith(ForeignKeyError, StringComparison.Ordinal) ? actual.StartsWith(ForeignKeyError, StringComparison.Ordinal)
                : expected == actual;
            Assert.True(isSame, $"The cluster returned: {actual}");

            bool succeeded = !expected.StartsWith("error", StringComparison.Ordinal);
            KnowsChanges = succeeded && changesRows;
            bool runsOwnInserts = sql.Split(' ') is ["CREATE" or "ALTER" or "DROP", ..] or ["UPDATE", "search", ..] or ["DELETE", _, "search", ..];
            if (runsOwnInserts || (!succeeded && !Replicated.IsInTransaction)) KnowsRowid = false;
            else KnowsRowid |= succeeded && sql.StartsWith("INSERT INTO notes", StringComparison.Ordinal);
            return succeeded;
        }

        public void Dispose()
        {
            Plain.Dispose();
            Replicated.Dispose();
        }
    }
}
