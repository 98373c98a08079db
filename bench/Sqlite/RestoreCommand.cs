using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;

namespace DEngine.Bench.Sqlite;

/// <summary>
/// Measures how the CPU time for loading a database grows with its rows. Restores, state transfers, imports and exports all load a snapshot in this way.
/// </summary>
internal static class RestoreCommand
{
    private const int SmallRows = 100_000, LargeRows = 1_000_000, Rounds = 3;
    private const double MaxRatio = 15;

    public static int Run()
    {
        List<byte[]> small = CreateSnapshot(SmallRows), large = CreateSnapshot(LargeRows);

        // The first load warms the code up. In each round, both sizes load the same number of rows, so they are equally exposed to noise.
        _ = Load(small);
        double smallSeconds = 0, largeSeconds = 0;
        for (int round = 0; round < Rounds; round++)
        {
            smallSeconds += Enumerable.Range(0, LargeRows / SmallRows).Average(_ => Load(small)) / Rounds;
            largeSeconds += Load(large) / Rounds;
        }

        double ratio = largeSeconds / smallSeconds;
        Console.WriteLine($"CPU time to load a table with three indexes on random text: {smallSeconds:F2} s for {SmallRows:N0} rows, "
            + $"{largeSeconds:F2} s for {LargeRows:N0} rows, ratio {ratio:F1} (at most {MaxRatio})");
        return ratio <= MaxRatio ? 0 : 1;
    }

    private static List<byte[]> CreateSnapshot(int rows)
    {
        using var database = new VisitsDatabase(rows);
        IDurableStateMachine machine = database;
        CommandScope scope = new CommandScope(service: null).Begin(ServiceData.Blank);
        machine.OnVersionRaised(previousVersion: 0, new ApplyContext(Index: 1) { Version = 1, Scope = scope });
        machine.Publish(appliedIndex: 1);
        using IStateCapture capture = machine.Capture();
        List<byte[]> pieces = [];
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount()) pieces.Add(piece.WrittenSpan.ToArray());
        return pieces.Sum(static piece => (long)piece.Length) > rows ? pieces : throw new InvalidOperationException("The rows could not be inserted.");
    }

    /// <returns>The CPU time in seconds.</returns>
    private static double Load(List<byte[]> snapshot)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-bench-");
        try
        {
            using var database = new VisitsDatabase(rows: 0);
            TimeSpan before = Environment.CpuUsage.TotalTime;
            using IStateRestore restore = ((IDurableStateMachine)database).BeginRestore(directory.FullName);
            foreach (byte[] piece in snapshot) restore.Read(piece);
            return (Environment.CpuUsage.TotalTime - before).TotalSeconds;
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private sealed class VisitsDatabase : ReplicatedDatabase
    {
        public VisitsDatabase(int rows) => AddMigration(1, $"""
            CREATE TABLE visits (id INTEGER PRIMARY KEY AUTOINCREMENT, token TEXT NOT NULL, session TEXT NOT NULL, user TEXT NOT NULL, url TEXT);
            WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {rows})
            INSERT INTO visits SELECT i, hex(randomblob(18)), hex(randomblob(18)), hex(randomblob(18)), 'https://example.com/' || i FROM n;
            CREATE INDEX by_token ON visits (token); CREATE INDEX by_session ON visits (session); CREATE INDEX by_user ON visits (user)
            """);
    }
}
