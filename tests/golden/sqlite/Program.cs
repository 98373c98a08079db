using System.Text.Json.Serialization;
using DEngine;
using ReplicatedSqlite;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Logging.AddSimpleConsole(console => console.SingleLine = true).AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
builder.Services.ConfigureHttpJsonOptions(json =>
{
    json.SerializerOptions.RespectNullableAnnotations = json.SerializerOptions.RespectRequiredConstructorParameters = true;
    json.SerializerOptions.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;
});
builder.Services.AddSingleton(new ScratchFolder(Required("scratch")));
builder.Services.AddDEngine(Required("config")).AddDEngineHttpApi().AddDEngineStateMachine<Shop>("shop");

WebApplication app = builder.Build();
app.UseDEngineErrors();
IReplicated<Shop> shop = app.Services.GetRequiredKeyedService<IReplicated<Shop>>("shop");

app.MapPost("/stock", (Restock command, CancellationToken aborted) => SendAsync(command, aborted));
app.MapPost("/orders", (PlaceOrder command, CancellationToken aborted) => SendAsync(command, aborted));
app.MapDelete("/orders/{id}", (long id, CancellationToken aborted) => SendAsync(new CancelOrder(id), aborted));

// A query blocks its thread, and the node needs the thread pool too.
using var queries = new SemaphoreSlim(Environment.ProcessorCount);
app.MapPost("/query", async (Query query, CancellationToken aborted) =>
{
    await queries.WaitAsync(aborted);
    try
    {
        return Results.Ok(await shop.ReadAsync(Consistency.Linearizable, local => local.Read(query, aborted), aborted));
    }
    catch (BadQueryException mistake)
    {
        return Results.BadRequest(new { error = mistake.Message });
    }
    finally
    {
        queries.Release();
    }
});

try
{
    await app.RunAsync();
}
catch (OperationCanceledException)
{
    // Ctrl+C while this instance was still building its database.
}
catch (IOException failure)
{
    await Console.Error.WriteLineAsync(failure.Message);
    Environment.ExitCode = 1;
}

async Task<IResult> SendAsync(ShopCommand command, CancellationToken aborted)
{
    Outcome outcome = Outcome.Decode(await shop.ProposeBytesAsync(Shop.Encode(command), aborted));
    return outcome.Refusal is null ? Results.Ok(new { result = outcome.Result }) : Results.Conflict(new { error = outcome.Refusal });
}

string Required(string flag) => builder.Configuration[flag] ?? throw new ArgumentException($"Give --{flag}, as run.sh does.");
