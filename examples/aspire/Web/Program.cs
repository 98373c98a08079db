using DEngine;
using Microsoft.Extensions.Caching.Distributed;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// To embed a node in each instance instead, replace this line with builder.Services.AddDEngine(…) from the DEngine package.
builder.AddDEngineClient("store");
builder.Services.AddHealthChecks();
builder.Services.AddDEngineCache();
builder.Services.AddDEngineJsonView<int>("votes/");

WebApplication app = builder.Build();
app.MapHealthChecks("/ready");

var forAnHour = new DistributedCacheEntryOptions { AbsoluteExpirationRelativeToNow = TimeSpan.FromHours(1) };
app.MapPut("/cart/{id}/{item}", (string id, string item, IDistributedCache cache) => cache.SetStringAsync($"cart/{id}", item, forAnHour));
app.MapGet("/cart/{id}", async (string id, IDistributedCache cache) => await cache.GetStringAsync($"cart/{id}") is { } item
    ? Results.Text(item)
    : Results.NotFound());

// Each vote is a write to the cluster. The tally is read from an in-memory view on this instance.
app.MapPost("/votes/{choice}", async (string choice, IKeyValueClient store) => await store.UpdateJsonAsync<int>($"votes/{choice}", votes => votes + 1));
app.MapGet("/votes", (KeyView<int> votes) => votes.Current);

app.MapPost("/report/{seconds:range(0,600)}", async (int seconds, IKeyValueClient store, CancellationToken aborted) =>
{
    await using KeyLock? held = await store.TryLockAsync("locks/report", aborted);
    if (held is null) return Results.Text("busy", statusCode: StatusCodes.Status409Conflict);
    using var work = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, aborted);
    await Task.Delay(TimeSpan.FromSeconds(seconds), work.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    return work.IsCancellationRequested ? Results.Text("lost the lock", statusCode: StatusCodes.Status503ServiceUnavailable) : Results.Text("done");
});

await app.RunAsync();
