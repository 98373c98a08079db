// One node of RollingApplicationUpdateTests. The project builds it on the current libraries, and .ci/build-released.sh on those of the last release.
// Arguments: CONFIGURATION_FILE VERSION_OF_THE_NOTEBOOK
using System.Globalization;
using DEngine;
using DEngine.Golden;
using Microsoft.EntityFrameworkCore;

EngineServices services = Library.ServicesWith((_, _, _, _) => Task.CompletedTask);
foreach (var (name, create) in Workload.Services(int.Parse(args[1], CultureInfo.InvariantCulture)).StateMachines) services.StateMachines[name] = create;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
builder.WebHost.UseUrls("http://127.0.0.1:0");
builder.Logging.AddSimpleConsole(console => console.SingleLine = true).AddFilter("Microsoft", LogLevel.Warning);
builder.Services.AddSingleton(services).AddDEngine(args[0]).AddDEngineDbContext<Ledger>(Ledger.Name);
await using WebApplication app = builder.Build();

app.MapPost("/notebook/write", (EmbeddedEngine engine) => new Workload(engine).SendCommandsAsync());
app.MapPost("/notebook/raise", (EmbeddedEngine engine) => engine.RaiseVersionAsync(Workload.DatabaseName));
app.MapPost("/notebook/migrate", (EmbeddedEngine engine) => new Workload(engine).MigrateAsync());
app.MapPost("/ledger/write/{round}", (Ledger db, string round) => LedgerWorkload.WriteAsync(db, round));
app.MapPost("/ledger/migrate/{target}", (Ledger db, string target) => db.Database.MigrateAsync(target));
app.MapPost("/ledger/transact/{name}", TransactAsync);
app.MapPost("/add/{number}", AddAsync);
app.MapPost("/state", DescribeAsync);
app.MapPost("/settled", IsSettledAsync);
app.MapPost("/lead", (EmbeddedEngine engine) => engine.TransferLeadershipAsync(engine.Options.Cluster.NodeId));
app.MapPost("/replace/{node}", (EmbeddedEngine engine, uint node) => engine.ReplaceMemberAsync(node));
app.MapPost("/upgrade", (EmbeddedEngine engine) => engine.UpgradeAsync());
app.MapPost("/ready", async (EmbeddedEngine engine) => (await engine.GetReadinessAsync()).IsReady);

await app.StartAsync();
Console.WriteLine($"DEngine {typeof(EmbeddedEngine).Assembly.GetName().Version!.ToString(3)} listens on {app.Urls.Single()}");
await app.WaitForShutdownAsync();

// Writes once to the service and once through EF Core. Returns the lines that the state must have from then on.
static async Task<string[]> AddAsync(EmbeddedEngine engine, Ledger db, int number)
{
    int position = await engine.Service(Library.Name).SendAsync(new Borrow(number, "ada", TimeSpan.FromMilliseconds(200)));
    Customer customer = db.Add(LedgerWorkload.NewCustomer($"number {number}")).Entity;
    await db.SaveChangesAsync();
    return
    [
        $"loan {position} of book {number}", $"reminder for book {number}", LedgerWorkload.Describe(customer),
        .. customer.Invoices.Select(LedgerWorkload.Describe),
    ];
}

// Adds a customer in an explicit transaction. Returns the lines that the state must have from then on, or the reason for a rejection.
static async Task<string[]> TransactAsync(Ledger db, string name)
{
    try
    {
        await using var transaction = await db.Database.BeginTransactionAsync();
        Customer customer = db.Add(LedgerWorkload.NewCustomer($"{name} {await db.Customers.CountAsync()}")).Entity;
        await db.SaveChangesAsync();
        await transaction.CommitAsync();
        return [LedgerWorkload.Describe(customer), .. customer.Invoices.Select(LedgerWorkload.Describe)];
    }
    catch (InvalidRequestException rejection)
    {
        return [rejection.Message];
    }
}

static async Task<List<string>> DescribeAsync(EmbeddedEngine engine, Ledger db)
{
    Shelf shelf = await engine.Service(Library.Name).QueryAsync(new Look());
    return
    [
        .. shelf.Loans.SelectMany((loan, i) => (string[])[$"loan {i + 1} of book {loan.Book}", $"  receipt {loan.Receipt} of {loan.Since:O}"]),
        .. shelf.Reminded.Select(book => $"reminder for book {book}"),
        .. await LedgerWorkload.DescribeAsync(db),
        .. await new Workload(engine).DescribeStateAsync(),
    ];
}

// Returns whether every timer has fired, and every event has been handled.
static async Task<bool> IsSettledAsync(EmbeddedEngine engine) =>
    await engine.GetStateMachineAsync(Library.Name) is { TimerCount: 0 } library && library.Handlers.All(handler => handler.Pending == 0);
