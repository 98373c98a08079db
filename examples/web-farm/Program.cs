using System.Security.Claims;
using DEngine;
using Medallion.Threading;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// To connect to an external cluster instead, change only this line, to AddDEngineClient("HOST:PORT").
builder.Services.AddDEngine(builder.Configuration.GetSection("DEngine")).AddDEngineHttpApi();
builder.Services.AddDataProtection().SetApplicationName("web-farm").PersistKeysToDEngine();
builder.Services.AddDEngineCache();
builder.Services.AddDEngineLocks();
builder.AddDEngineConfiguration();
builder.Services.AddAuthentication().AddCookie();

WebApplication app = builder.Build();
app.UseDEngineErrors();

// A real application checks a password here.
app.MapPost("/login/{name}", (string name) => Results.SignIn(new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, name)], "name"))));
app.MapGet("/me", (ClaimsPrincipal user) => user.Identity?.Name is { } name ? Results.Text(name) : Results.Unauthorized());

var whileInUse = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(20) };
app.MapPut("/cart/{id}/{item}", (string id, string item, IDistributedCache cache) => cache.SetStringAsync($"cart/{id}", item, whileInUse));
app.MapGet("/cart/{id}", async (string id, IDistributedCache cache) =>
    await cache.GetStringAsync($"cart/{id}") is { } item ? Results.Text(item) : Results.NotFound());

app.MapGet("/banner", (IConfiguration settings) => settings["Shop:Banner"]);

app.MapPost("/report/{seconds:range(0,600)}", async (int seconds, IDistributedLockProvider locks, CancellationToken aborted) =>
{
    await using IDistributedSynchronizationHandle? held = await locks.TryAcquireLockAsync("report", cancellationToken: aborted);
    if (held is null) return Results.Text("busy", statusCode: StatusCodes.Status409Conflict);
    using var work = CancellationTokenSource.CreateLinkedTokenSource(held.HandleLostToken, aborted);
    await Task.Delay(TimeSpan.FromSeconds(seconds), work.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    return work.IsCancellationRequested ? Results.Text("lost the lock", statusCode: StatusCodes.Status503ServiceUnavailable) : Results.Text("done");
});

try
{
    await app.RunAsync();
}
catch (OperationCanceledException)
{
    // Ctrl+C was pressed while this instance was still waiting for a second instance.
}
