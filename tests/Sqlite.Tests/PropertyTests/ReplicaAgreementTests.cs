using System.Globalization;

namespace DEngine.Sqlite.Tests.PropertyTests;

public sealed class ReplicaAgreementTests : IDisposable
{
    private const int Steps = 60;

    private readonly string _directory = Directory.CreateTempSubdirectory("dengine-sqlite-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    /// <summary>DENGINE_SQL_SEEDS sets the number of seeds.</summary>
    [Fact]
    public void A_continuous_a_reopened_and_a_restored_replica_behave_like_plain_SQLite()
    {
        int seeds = int.TryParse(Environment.GetEnvironmentVariable("DENGINE_SQL_SEEDS"), CultureInfo.InvariantCulture, out int count)
            ? count
            : TestSize.Of(25, 1000);
        int succeeded = 0;
        List<string> failures = [];
        for (int seed = 1; seed <= seeds && failures.Count < 5; seed++)
        {
            List<string> history = [];
            Exception? failure = Record.Exception(() => succeeded += Run(seed, history));
            if (failure is not null) failures.Add($"Seed {seed}: {failure}\n{string.Join('\n', history)}");
        }

        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
        Assert.InRange(succeeded, seeds * Steps / 4, seeds * Steps * 9 / 10);
    }

    private static string? TryRun(Replica replica, ICommand<string> command)
    {
        try
        {
            return replica.Send(command);
        }
        catch (SqlCommandException)
        {
            return null;
        }
    }

    /// <returns>The number of steps that have succeeded.</returns>
    private int Run(int seed, List<string> history)
    {
        var generator = new SqlGenerator(seed);
        string migration = "", folder = Directory.CreateDirectory(Path.Combine(_directory, $"{seed}")).FullName;
        using var plain = new PlainDatabase();
        using Replica continuous = Create(), reopened = Create(), restored = Create();
        Replica[] replicas = [continuous, reopened, restored];
        reopened.RestoreFrom(continuous, folder);
        int succeeded = 0;
        for (int step = 0; step < Steps; step++)
        {
            plain.Now = continuous.Now.AddHours(7.001);
            foreach (Replica replica in replicas) replica.Now = plain.Now;
            if (continuous.Version == 0 || generator.Chance(0.25))
            {
                (string sql, migration) = continuous.Version == 0 && generator.Schema() is var schema ? (schema, schema) : generator.Migration();
                history.Add($"migration: {migration}");
                Exception?[] failures = Array.ConvertAll(replicas, replica => replica.TryMigrate());
                history.Add($"    {failures[0]?.Message}");
                bool isMigrated = plain.Migrate(sql, hasSucceeded: failures[0] is null);
                Assert.All(failures, failure => Assert.Equal(isMigrated, failure is null));
                if (continuous.Version == 0) continue;
                succeeded += isMigrated ? 1 : 0;
            }
            else if (generator.Chance(0.2))
            {
                ParameterizedSql command = generator.CommandWithParameters();
                succeeded += Compare(command.WithLiterals(), command) ? 1 : 0;
            }
            else
            {
                succeeded += Compare(generator.Command()) ? 1 : 0;
            }

            if (generator.Chance(0.6)) continue;
            Assert.All(replicas, replica => Assert.Equal(continuous.Digest(), replica.Digest()));
            reopened.Machine.Open(folder);
            restored.RestoreFrom(reopened);
            Assert.Equal(continuous.Digest(), restored.Digest());
            if (generator.Chance(0.5)) Assert.True(Compare(plain.DumpSql()));
        }

        Assert.All(replicas, replica => Assert.Equal(continuous.Digest(), replica.Digest()));
        Assert.All(replicas, replica => Assert.Equal("", replica.CheckIntegrity()));
        return succeeded;

        Replica Create() => new(new ScriptedDatabase(() => migration)) { Version = 0 };

        bool Compare(string sql, ICommand<string>? command = null)
        {
            history.Add(command?.ToString() ?? sql);
            string? expected = plain.Run(sql);
            Assert.All(replicas, replica => Assert.Equal(expected, TryRun(replica, command ?? new Sql(sql))));
            return expected is not null;
        }
    }

    private sealed class ScriptedDatabase : AnySql
    {
        public ScriptedDatabase(Func<string> migration)
        {
            for (int version = 1; version <= Steps; version++) AddMigration(version, (db, _) => db.Execute(migration()));
            AddCommand<ParameterizedSql, string>((db, command, _) => command.Run(db));
        }
    }
}
