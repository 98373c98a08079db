using Dapper;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Messages;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace DEngine.Sqlite.Tests;

public sealed class QueryTests : IAsyncLifetime
{
    private const int WalLimit = 1 << 20, RowBytes = 200_000;

    private const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n";

    private EmbeddedTestCluster _cluster = null!;

    private IReplicated<ReplicatedDatabase> Database => _cluster[1].StateMachine<Library>();

    private long WalBytes => new FileInfo(Database.Local.Files.Existing!.Directory.WalPath).Length;

    public async Task InitializeAsync() => _cluster = await SteadyCluster.StartAsync(1, AnySql.Services(() => new Library()));

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_query_before_the_first_command_sees_the_schema() => Assert.Equal("1,Emma;2,Ulysses", await ReadAsync("SELECT id, title FROM books"));

    [Fact]
    public async Task Dapper_and_EF_Core_queries_work()
    {
        await Database.SendAsync(new Sql("INSERT INTO books (title) VALUES ('Walden'); INSERT INTO search VALUES ('a pond')"));
        Book book = await Database.QueryAsync(db => db.QuerySingle<Book>("SELECT id, title FROM books WHERE id = @id", new { id = 3 }));
        Assert.Equal(new Book(3, "Walden"), book);
        Assert.Equal(["a pond"], await Database.QueryAsync(db => db.QueryAsync<string>("SELECT * FROM search('pond')")));
        List<string> titles = await Database.QueryAsync(async db =>
        {
            await using var context = new BookContext(db);
            Assert.Equal(3, await context.Books.CountAsync());
            return await context.Books.Where(row => row.Id > 1).OrderBy(row => row.Title).Select(row => row.Title).ToListAsync();
        });
        Assert.Equal(["Ulysses", "Walden"], titles);
    }

    [Fact]
    public async Task A_query_cannot_write_or_leave_its_database()
    {
        string[] rejected =
        [
            "DELETE FROM books", "ATTACH ':memory:' AS other", "COMMIT", "PRAGMA wal_checkpoint", "PRAGMA user_version = 7", "VACUUM",
            "CREATE TEMP TABLE copy AS SELECT * FROM books",
        ];
        foreach (string sql in rejected) await Assert.ThrowsAsync<SqliteException>(() => ReadAsync(sql));
        Assert.Equal("2", await ReadAsync("SELECT count(*) FROM books"));
    }

    [Fact]
    public async Task All_statements_of_a_query_see_one_state() => Assert.Equal("2", await Database.QueryAsync(async db =>
    {
        await Database.SendAsync(new Sql("DELETE FROM books"));
        Assert.Equal("0", await ReadAsync("SELECT count(*) FROM books"));
        return AnySql.Read(db, "SELECT count(*) FROM books");
    }));

    [Fact]
    public async Task The_connection_cannot_be_used_after_its_query()
    {
        IEnumerable<long> deferred = await Database.QueryAsync(db => db.Query<long>("SELECT id FROM books", buffered: false));
        Assert.Contains("ToList", Assert.Throws<InvalidOperationException>(() => deferred.ToList()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_asynchronous_query_keeps_its_connection_until_it_ends_and_one_that_returns_a_ValueTask_is_rejected()
    {
        await Assert.ThrowsAsync<FormatException>(async () => await Database.QueryAsync(async db =>
        {
            await Database.SendAsync(new Sql("SELECT 1"));
            throw new FormatException(AnySql.Read(db, "SELECT count(*) FROM books"));
        }));
        await Assert.ThrowsAsync<ArgumentException>(async () => await Database.QueryAsync(db => ValueTask.FromResult(1)));
    }

    [Fact]
    public async Task Queries_above_the_concurrency_limit_wait_for_their_turn()
    {
        await Database.MigrateAsync();
        var release = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<int>[] queries = [.. Enumerable.Range(0, 80).Select(_ => Database.QueryAsync(db => release.Task).AsTask())];
        await Waiting.UntilAsync(() => Database.Local.Files.QueryLimit.CurrentCount == 0);
        release.SetResult(1);
        Assert.Equal(80, (await Task.WhenAll(queries)).Sum());
    }

    [Fact]
    public async Task Nested_queries_that_hold_every_slot_time_out_and_free_their_slots()
    {
        await Database.MigrateAsync();
        var allRunning = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<Exception?>[] queries = [.. Enumerable.Range(0, 64).Select(_ => Record.ExceptionAsync(async () => await Database.QueryAsync(async db =>
        {
            await allRunning.Task;
            return await ReadAsync("SELECT 1");
        })))];
        await Waiting.UntilAsync(() => Database.Local.Files.QueryLimit.CurrentCount == 0);
        allRunning.SetResult();
        Exception[] errors = [.. (await Task.WhenAll(queries).WaitAsync(Waiting.Limit)).OfType<Exception>()];
        Assert.NotEmpty(errors);
        Assert.All(errors, error => Assert.Contains("inside another query", Assert.IsType<OverloadedException>(error).Message, StringComparison.Ordinal));
        Assert.Equal("1", await ReadAsync("SELECT 1"));
    }

    [Fact]
    public async Task A_query_does_not_wait_forever_for_a_truncation_of_the_WAL()
    {
        await Database.MigrateAsync();
        ReaderSet readers = Database.Local.Files.Existing!.Readers;
        readers.PauseQueries(TimeSpan.Zero, abort: false);
        OverloadedException error = await Assert.ThrowsAsync<OverloadedException>(() => ReadAsync("SELECT 1").WaitAsync(Waiting.Limit));
        Assert.Contains("write-ahead log", error.Message, StringComparison.Ordinal);
        readers.ResumeQueries();
        Assert.Equal("1", await ReadAsync("SELECT 1"));
    }

    [Theory]
    [InlineData("PRAGMA integrity_check")]
    [InlineData("PRAGMA quick_check(10)")]
    [InlineData("PRAGMA main.INTEGRITY_CHECK(boxes)")]
    [InlineData("SELECT * FROM pragma_integrity_check")]
    [InlineData("SELECT * FROM pragma_quick_check('search')")]
    public async Task A_query_can_check_the_integrity_of_the_database(string sql)
    {
        await Database.SendAsync(new Sql("INSERT INTO search VALUES ('a pond'); INSERT INTO boxes VALUES (1, 0, 10)"));
        Assert.Equal("ok", await ReadAsync(sql));
    }

    [Fact]
    public async Task An_integrity_check_reports_a_corrupted_virtual_table()
    {
        await Database.SendAsync(new Sql("INSERT INTO search VALUES ('a pond'); INSERT INTO boxes VALUES (1, 0, 10)"));
        using (SqliteConnection file = Connections.Open(Database.Local.Files.Existing!.Directory.DatabasePath, SqliteOpenMode.ReadWrite))
            file.Run("PRAGMA busy_timeout = 30000; UPDATE search_content SET c0 = 'a lake'; DELETE FROM boxes_rowid");
        string problems = await ReadAsync("PRAGMA integrity_check");
        Assert.All(["search", "boxes"], table => Assert.Contains(table, problems, StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_error_of_a_query_has_the_primary_code_and_the_extended_code()
    {
        SqliteException error = await Assert.ThrowsAsync<SqliteException>(() => ReadAsync("SELECT title FROM books ORDER BY title COLLATE missing"));
        Assert.Equal((1, 257), (error.SqliteErrorCode, error.SqliteExtendedErrorCode));
        Assert.Contains("no such collation", error.Message, StringComparison.Ordinal);
        Assert.Contains($"{nameof(AnySql)}.{nameof(AnySql.Read)}", error.StackTrace, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Queries_that_wait_for_a_leader_do_not_block_eventual_ones()
    {
        await Database.MigrateAsync();
        var leader = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var node = new NodeWithoutLeader(Database, leader.Task);
        Task<int>[] waiting = [.. Enumerable.Range(0, 80).Select(_ => node.QueryAsync(db => 1, Consistency.Linearizable).AsTask())];
        Task<int> eventual = node.QueryAsync(db => 1, Consistency.Eventual).AsTask();
        await Waiting.UntilAsync(() => eventual.IsCompleted);
        leader.SetResult();
        Assert.Equal(81, (await Task.WhenAll([eventual, .. waiting])).Sum());
    }

    [Fact]
    public async Task A_search_in_an_outdated_FTS5_index_fails_without_halting_the_replica()
    {
        await Database.SendAsync(new Sql("INSERT INTO titles (rowid, title) VALUES (3, 'Emma and others')"));
        await Database.SendAsync(new Sql("INSERT INTO titles (titles, rowid, title) VALUES ('delete', 1, 'Emma'), ('delete', 2, 'Ulysses')"));
        await Database.SendAsync(new Sql("INSERT INTO titles (titles, rowid, title) VALUES ('delete', 4, 'unknown')"));
        SqliteException error = await Assert.ThrowsAsync<SqliteException>(() => ReadAsync("SELECT rowid FROM titles('Emma') ORDER BY rank"));
        Assert.Equal(267, error.SqliteExtendedErrorCode);

        // One node's corrupted index gives the same error, so the other nodes may have applied the command.
        await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await Database.SendAsync(new Sql("SELECT rowid FROM titles('Emma') ORDER BY rank")));
        await Database.SendAsync(new Sql("INSERT INTO titles (titles) VALUES ('rebuild')"));
        Assert.Equal("1", await ReadAsync("SELECT rowid FROM titles('Emma') ORDER BY rank"));
    }

    [Fact]
    public async Task Cancellation_interrupts_the_SQL()
    {
        using var cancellation = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await Database.QueryAsync(
            db =>
            {
                db.CreateFunction("cancel", (long i) => cancellation.CancelAsync().Id);
                return AnySql.Read(db, $"SELECT count(cancel(i)) FROM ({Endless})");
            },
            cancellationToken: cancellation.Token));
    }

    [Fact]
    public async Task Overlapping_queries_do_not_keep_the_WAL_from_being_truncated()
    {
        // With this limit, no query is aborted even on a slow machine, so an abort fails the test.
        await _cluster.DisposeAsync();
        _cluster = await SteadyCluster.StartAsync(1, AnySql.Services(() => new Library(maxWalBytes: 1L << 40)));
        await Database.MigrateAsync();
        using var stop = new CancellationTokenSource();

        // Each query ends only when a newer one has begun, or when the writer has had to wait for that, so SQLite alone would never find a gap.
        int begun = 0;
        Task[] readers = [.. Enumerable.Range(0, 3).Select(_ => Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested) await Database.QueryAsync(OverlapAsync);
        }))];
        await Waiting.UntilAsync(() => Volatile.Read(ref begun) >= 3);
        for (int round = 0; round < 2; round++) await WriteUntilTruncatedAsync(10 * RowBytes);
        await stop.CancelAsync();
        await Task.WhenAll(readers);

        async Task<int> OverlapAsync(SqliteConnection db)
        {
            int own = Interlocked.Increment(ref begun);
            for (int wait = 0; wait < 20 && (wait == 0 || Volatile.Read(ref begun) == own); wait++) await Task.Delay(10);
            return own;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_query_that_never_ends_is_aborted_when_the_WAL_exceeds_its_limit(bool isReading)
    {
        TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously), release = new();
        Task<bool> query = Database.QueryAsync(async db =>
        {
            begun.SetResult();
            using SqliteDataReader? rows = isReading ? new SqliteCommand($"SELECT * FROM books, ({Endless})", db).ExecuteReader() : null;
            while (rows?.Read() == true) await Task.Delay(1);
            await release.Task;
            return true;
        }).AsTask();
        await begun.Task;
        Assert.True(await WriteUntilTruncatedAsync() >= WalLimit, "The query was aborted before the WAL had reached its limit.");
        release.SetResult();
        await Assert.ThrowsAsync<OverloadedException>(() => query);
        Assert.Equal("2", await ReadAsync("SELECT count(*) FROM books"));
    }

    [Fact]
    public async Task A_query_that_finds_corruption_halts_the_replica()
    {
        await WriteUntilTruncatedAsync();
        using (var file = new FileStream(Database.Local.Files.Existing!.Directory.DatabasePath, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.Position = WriteConnection.PageBytes;
            file.Write(new byte[file.Length - file.Position]);
        }

        await Assert.ThrowsAsync<StateMachineHaltedException>(() => ReadAsync("SELECT * FROM search_content"));
        await Waiting.UntilAsync(async () => (await _cluster[1].GetStateMachinesAsync())[0].Problem?.Contains("corrupted", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task A_query_that_finds_an_index_entry_without_a_row_halts_the_replica()
    {
        await Database.MigrateAsync();
        using (SqliteConnection file = Connections.Open(Database.Local.Files.Existing!.Directory.DatabasePath, SqliteOpenMode.ReadWrite))
        {
            // The index of books gets the entries of another table. Its structure and its number of entries are valid.
            file.Run("""
                PRAGMA busy_timeout = 30000; PRAGMA writable_schema = ON; BEGIN IMMEDIATE;
                CREATE TABLE other (title); INSERT INTO other (rowid, title) VALUES (1, 'Emma'), (9, 'Ulysses'); CREATE INDEX by_title ON other (title);
                UPDATE sqlite_schema SET tbl_name = 'books', sql = 'CREATE INDEX by_title ON books (title)' WHERE name = 'by_title'; COMMIT
                """);
        }

        await Assert.ThrowsAsync<StateMachineHaltedException>(() => ReadAsync("SELECT cover FROM books WHERE title = 'Ulysses'"));
    }

    private Task<string> ReadAsync(string sql) => Database.QueryAsync(db => AnySql.Read(db, sql)).AsTask();

    /// <returns>The largest size that the WAL had.</returns>
    private async Task<long> WriteUntilTruncatedAsync(int rowBytes = RowBytes)
    {
        long peak = 0;
        await Waiting.UntilAsync(
            async () =>
            {
                await Database.SendAsync(new Sql($"UPDATE books SET cover = randomblob({rowBytes}) WHERE id = 1"));
                long bytes = WalBytes;
                return bytes < (peak = Math.Max(peak, bytes));
            },
            () => $"The WAL has grown to {peak} bytes.");
        return peak;
    }

    private sealed record Book(long Id, string Title);

    private sealed class BookContext(SqliteConnection connection) : DbContext(new DbContextOptionsBuilder().UseSqlite(connection).Options)
    {
        public DbSet<Book> Books => Set<Book>();
    }

    /// <summary>Makes linearizable reads wait for a task.</summary>
    private sealed class NodeWithoutLeader(IReplicated<ReplicatedDatabase> node, Task leader) : IReplicated<ReplicatedDatabase>
    {
        public ReplicatedDatabase Local => node.Local;

        public ValueTask<ReadOnlyMemory<byte>> ProposeBytesAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
            node.ProposeBytesAsync(command, cancellationToken);

        public async ValueTask<TResult> ReadAsync<TResult>(
            ReadConsistency? consistency, Func<ReplicatedDatabase, TResult> query, CancellationToken cancellationToken = default)
        {
            if (consistency == Consistency.Linearizable) await leader;
            return await node.ReadAsync(consistency, query, cancellationToken);
        }

        public IAsyncEnumerable<StateMachineEvent> WatchAsync(CancellationToken cancellationToken = default) => node.WatchAsync(cancellationToken);
    }

    private sealed class Library : AnySql
    {
        public Library(long maxWalBytes = WalLimit)
            : base("""
                CREATE TABLE books (id INTEGER PRIMARY KEY, title TEXT NOT NULL, cover BLOB); INSERT INTO books (title) VALUES ('Emma'), ('Ulysses');
                CREATE VIRTUAL TABLE search USING fts5(text); CREATE VIRTUAL TABLE boxes USING rtree(id, low, high);
                CREATE VIRTUAL TABLE titles USING fts5(title, content = books, content_rowid = id); INSERT INTO titles (titles) VALUES ('rebuild')
                """) => MaxWalBytes = maxWalBytes;
    }
}
