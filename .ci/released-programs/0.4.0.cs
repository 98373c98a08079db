// An application of release 0.4.0. It uses a service with timers, events and a handler in a host, the archive, and a revert at a server. See test-released-binary.sh.
using System.Collections.Immutable;
using System.Threading.Channels;
using DEngine;

// The directory and the archive stay from the run on the released libraries to the run on today's.
int run = Directory.Exists("data") ? 2 : 1;
string place = Directory.CreateDirectory("archive").FullName;
var services = new EngineServices { StateMachines = { ["library"] = () => new Library() } };
using var archive = new BackupArchive(place, services);

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
builder.Services.AddDEngine(options =>
{
    options.Cluster = new() { NodeId = 1, ListenAddress = "127.0.0.1:0", InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }], DbRootDir = "data" };
    options.Backup = new() { To = place, IntervalSecs = 1 };
});
builder.Services.AddDEngineService<Library>("library").AddEventHandler<Overdue, Reminder>();
using (IHost host = builder.Build())
{
    await host.StartAsync();
    EmbeddedEngine engine = host.Services.GetRequiredService<EmbeddedEngine>();
    await engine.WaitReadyAsync();
    await UntilAsync(async () => (await archive.ListAsync()).Count > 0);

    // The second run repeats the first one's command, and gets the first reply.
    var library = host.Services.GetRequiredKeyedService<IServiceClient>("library");
    EventPosition before = await library.GetNewestPositionAsync();
    for (int book = 1; book <= run; book++) Expect(book, await library.SendAsync(new Borrow(book, "ada", TimeSpan.FromMilliseconds(100)), $"loan {book}"));
    await Reminder.Books.Reader.ReadAllAsync().FirstAsync(book => book == run);

    await using (DEngineClient remote = DEngineClient.Connect(engine.Options.Cluster.ListenAddress))
    {
        Expect("ada", await remote.Service("library").QueryAsync(new WhoHas(run)));
        ServiceEvent next = await remote.Service("library").ReadEventsAsync(before).FirstAsync();
        Expect(new Overdue(run, "ada"), next.Is(out Overdue? overdue) ? overdue : null);
    }

    long good = await engine.Client.PutAsync("key", "good"), bad = await engine.Client.PutAsync("key", "bad");
    await UntilAsync(async () => (await archive.ListAsync()).Single().LastRevision >= bad);
    Expect(true, await archive.ReadChangesAsync().AnyAsync(change => change.Revision == bad));
    using (RevertPlan plan = await engine.Client.PlanRevertAsync(KeyRange.Key("key"), archive, new RestorePoint { Revision = good })) await plan.ApplyAsync();
    Expect("good", (await engine.Client.GetAsync("key"))?.ValueText);
    await host.StopAsync();
}

Expect(true, (await archive.VerifyAsync()).IsSound);
Expect(null, new MachineReplay(archive, "library", () => new Library()).Run().Difference);
using var backup = new MemoryStream();
await archive.SaveAsync(backup);
await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup.ToArray()), $"restored-{run}", 1, services);
await using (EmbeddedEngine restored = await EmbeddedEngine.StartInDirectoryAsync($"restored-{run}", services))
    Expect("ada", await restored.Service("library").QueryAsync(new WhoHas(run)));

await using (DEngineClient server = DEngineClient.Connect(args[0]))
{
    string key = $"{Guid.NewGuid()}";
    long good = await server.PutAsync(key, "good");
    await server.DeleteAsync(key);
    using RevertPlan plan = await server.PlanRevertAsync(KeyRange.Key(key), good);
    await plan.ApplyAsync();
    Expect("good", (await server.GetAsync(key))?.ValueText);
}

Console.WriteLine(typeof(DEngineClient).Assembly.GetName().Version!.ToString(3));

static async Task UntilAsync(Func<Task<bool>> isSo)
{
    while (!await isSo()) await Task.Delay(50);
}

static void Expect(object? expected, object? actual)
{
    if (!Equals(expected, actual)) throw new InvalidOperationException($"expected {expected}, not {actual}");
}

record Borrow(int Book, string Reader, TimeSpan Period) : ICommand<int>;
record WhoHas(int Book) : IQuery<string?>;
record Overdue(int Book, string Reader) : IEvent;
record Remind(int Book);
sealed record Loans(ImmutableSortedDictionary<int, string> Readers);

class Library : ReplicatedService<Loans>
{
    public Library() : base(new Loans(ImmutableSortedDictionary<int, string>.Empty))
    {
        AddCommand<Borrow, int>((loans, borrow, context) =>
        {
            context.Schedule($"book/{borrow.Book}", borrow.Period, new Remind(borrow.Book));
            return (new Loans(loans.Readers.Add(borrow.Book, borrow.Reader)), loans.Readers.Count + 1);
        }).Expose();
        AddTimer<Remind>((loans, remind, context) =>
        {
            context.Emit(new Overdue(remind.Book, loans.Readers[remind.Book]));
            return loans;
        });
        AddQuery<WhoHas, string?>((loans, query) => loans.Readers.GetValueOrDefault(query.Book)).Expose();
        AddEvent<Overdue>().Expose();
    }
}

class Reminder : IEventHandler<Overdue>
{
    public static Channel<int> Books { get; } = Channel.CreateUnbounded<int>();

    public Task HandleAsync(Overdue overdue, EventContext context, CancellationToken cancellationToken) => Books.Writer.WriteAsync(overdue.Book, cancellationToken).AsTask();
}
