// An application of release 0.7.0. It uses DEngine.Sqlite, and sends batches to a custom state machine. See test-released-binary.sh.
using System.Buffers;
using DEngine;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;

// The directory stays from the run on the released libraries to the run on today's. The second run migrates the schema.
int run = Notes.Release;
HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddDEngine(options => options.Cluster = new()
{
    NodeId = 1,
    ListenAddress = "127.0.0.1:0",
    InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }],
    DbRootDir = "db",
});
builder.Services.AddDEngineSqlite<Notes>("notes").AddDEngineStateMachine<Sum>("sum");
using (IHost host = builder.Build())
{
    await host.StartAsync();
    EmbeddedEngine engine = host.Services.GetRequiredService<EmbeddedEngine>();
    await engine.WaitReadyAsync();
    IReplicated<Notes> notes = host.Services.GetRequiredService<IReplicated<Notes>>();
    while ((await engine.GetStateMachineAsync("notes")).Status.Members.Any(member => member.Version != run)) await Task.Delay(20);
    Expect(run, await engine.RaiseVersionAsync("notes"));
    Expect(run, await notes.MigrateAsync());

    Expect((long)run, await notes.SendAsync(new AddNote($"note {run}")));
    try
    {
        await notes.SendAsync(new AddNote("note 1"));
        throw new InvalidOperationException("a duplicate was accepted");
    }
    catch (SqlCommandException failure)
    {
        Expect((true, 19, 2067), (failure.IsConstraintViolation, failure.SqliteErrorCode, failure.SqliteExtendedErrorCode));
    }

    if (run == 2) Expect("note 1", await notes.SendAsync(new RemoveNote(1)));
    Expect($"note {run}", await notes.QueryAsync(ReadTexts));
    Expect($"note {run}", await notes.QueryAsync(db => Task.FromResult(ReadTexts(db)), Consistency.Eventual));

    IReadOnlyList<ReadOnlyMemory<byte>> replies = await engine.StateMachine<Sum>("sum").ProposeBatchAsync([new byte[] { 1 }, new byte[] { 2 }]);
    int earlier = 3 * (run - 1);
    Expect($"0:{earlier + 1} 1:{earlier + 3}", string.Join(' ', replies.Select(reply => $"{reply.Span[0]}:{reply.Span[1]}")));
    await host.StopAsync();
}

await using (DEngineClient server = DEngineClient.Connect(args[0]))
{
    string key = $"{Guid.NewGuid()}";
    long revision = await server.PutAsync(key, "value");
    Expect(revision, (await server.GetAsync(key))?.Revision);
}

Expect(typeof(DEngineClient).Assembly.GetName().Version, typeof(ReplicatedDatabase).Assembly.GetName().Version);
Console.WriteLine(typeof(DEngineClient).Assembly.GetName().Version!.ToString(3));

static string? ReadTexts(SqliteConnection db)
{
    using SqliteCommand command = db.CreateCommand();
    command.CommandText = "SELECT group_concat(text) FROM notes";
    return (string?)command.ExecuteScalar();
}

static void Expect(object? expected, object? actual)
{
    if (!Equals(expected, actual)) throw new InvalidOperationException($"expected {expected}, not {actual}");
}

record AddNote(string Text) : ICommand<long>;

record RemoveNote(long Id) : ICommand<string>;

class Notes : ReplicatedDatabase
{
    public static readonly int Release = Directory.Exists("db") ? 2 : 1;

    public Notes()
    {
        MaxWalBytes = 1 << 24;
        AddMigration(1, "CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT NOT NULL UNIQUE, token TEXT, added TEXT)");
        AddCommand<AddNote, long>((db, note, context) => db.ExecuteScalar<long>(
            "INSERT INTO notes (text, token, added) VALUES (?1, ?2, ?3) RETURNING id", note.Text, context.NewGuid(), context.UtcNow));
        if (Release < 2) return;

        AddMigration(2, (db, context) => db.Execute("CREATE INDEX notes_by_date ON notes (added)"));
        AddCommand<RemoveNote, string>((db, note, _) => db.Query("DELETE FROM notes WHERE id = ?1 RETURNING text", row => row.GetString(0), note.Id).Single())
            .RequiresVersion(2).Shrinks();
    }
}

// The reply is the command's position in its batch, and the new sum.
class Sum : IStateMachine
{
    private byte _applied, _published;

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) =>
        reply.Write([(byte)context.BatchPosition, _applied += command[0]]);

    public void Publish(long appliedIndex) => _published = _applied;

    public IStateCapture Capture() => new Image { Value = _published };

    public IStateRestore BeginRestore() => new Image();

    public void Restore(IStateRestore restore, long appliedIndex) => _published = _applied = ((Image)restore).Value;

    private class Image : IStateCapture, IStateRestore
    {
        private bool _isWritten;

        public byte Value { get; set; }

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_isWritten) return false;
            output.Write([Value]);
            return _isWritten = true;
        }

        public void Read(ReadOnlySpan<byte> piece) => Value = piece[0];

        public void Dispose()
        {
        }
    }
}
