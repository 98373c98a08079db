using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace DEngine.EntityFrameworkCore.Tests;

public sealed partial class PlainComparisonTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestSize.Of(2, 20))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Random_changes_give_the_same_rows_generated_values_and_exceptions_as_on_plain_SQLite(int seed)
    {
        await using Instances cluster = await Instances.StartAsync<BlogContext>(count: 3);
        await using var file = new SqliteConnection("Data Source=:memory:");
        await file.OpenAsync();
        DbContextOptions<BlogContext> options = new DbContextOptionsBuilder<BlogContext>().UseSqlite(file).Options;
        await using (var db = new BlogContext(options)) await db.Database.EnsureCreatedAsync();

        int step = 0;
        DbContextOptions<BlogContext> remote = new DbContextOptionsBuilder<BlogContext>().UseDEngine(cluster.ConnectionString()).Options;

        // Every fourth step runs in a program that has no node.
        RandomChanges plain = new(seed, () => new BlogContext(options));
        RandomChanges replicated = new(seed, () => step % 4 == 3 ? new BlogContext(remote) : cluster.Open<BlogContext>(step));
        HashSet<string> outcomes = [];
        for (; step < 300; step++)
        {
            string expected = Normalize(await plain.NextAsync()), actual = Normalize(await replicated.NextAsync());
            Assert.Equal(expected, actual);
            outcomes.Add(expected.Split(' ')[0]);
            if (step % 10 == 9) Assert.Equal(Dump(file), await cluster.Open<IReplicated<EntityFrameworkDatabase>>(step).QueryAsync(Dump));
        }

        Assert.Equal(["DbUpdateConcurrencyException", "DbUpdateException", "ok", "SqliteException"], outcomes.Order(StringComparer.OrdinalIgnoreCase));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Generated_keys_reach_the_same_rows_as_on_plain_SQLite_if_keys_collide_or_are_shared_or_composite(int seed)
    {
        await using Instances app = await Instances.StartAsync<KeyContext>();
        await using var file = new SqliteConnection("Data Source=:memory:");
        await file.OpenAsync();
        DbContextOptions<KeyContext> options = new DbContextOptionsBuilder<KeyContext>().UseSqlite(file).Options;
        RandomKeys plain = new(seed, () => new KeyContext(options)), replicated = new(seed, () => app.Open<KeyContext>());
        await plain.CreateAsync();
        await replicated.CreateAsync();

        int saved = 0;
        for (int step = 0; step < 150; step++)
        {
            string expected = await plain.NextAsync();
            Assert.Equal(expected, await replicated.NextAsync());
            Assert.Equal(Dump(file), await app.Open<IReplicated<EntityFrameworkDatabase>>().QueryAsync(Dump));
            if (expected.StartsWith("ok", StringComparison.Ordinal)) saved++;
        }

        Assert.InRange(saved, 100, 149);
    }

    /// <summary>EF Core counts temporary keys across the process.</summary>
    private static string Normalize(string outcome) => TemporaryKey().Replace(outcome, "temporary");

    private static List<string> Dump(SqliteConnection db) =>
    [
        .. Rows(db, "SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> '_dengine_receipts' ORDER BY name")
            .SelectMany(table => Rows(db, $"SELECT '{table[0]}', * FROM {table[0]}"))
            .Where(row => row is not ["sqlite_sequence", "_dengine_receipts", _])
            .Select(row => string.Join('|', row.Select(value => $"{value.GetType().Name} {(value is byte[] bytes ? Convert.ToHexString(bytes) : value)}")))
            .Order(StringComparer.Ordinal),
    ];

    private static List<object[]> Rows(SqliteConnection db, string sql)
    {
        using var command = new SqliteCommand(sql, db);
        using SqliteDataReader reader = command.ExecuteReader();
        List<object[]> rows = [];
        while (reader.Read()) rows.Add([.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue)]);
        return rows;
    }

    [GeneratedRegex(@"-(214|922)\d{7,}")]
    private static partial Regex TemporaryKey();
}
