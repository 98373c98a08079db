using System.Security.Claims;
using DEngine;
using Medallion.Threading;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Identity;
using Microsoft.AspNetCore.Identity.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Caching.Distributed;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

builder.Services.AddDEngine(builder.Configuration.GetSection("DEngine")).AddDEngineHttpApi();
builder.Services.AddDEngineDatabase("users").AddDbContext<IdentityDbContext>(options => options.UseDEngine("users"));
builder.Services.AddIdentityApiEndpoints<IdentityUser>().AddEntityFrameworkStores<IdentityDbContext>();
builder.Services.AddDataProtection().SetApplicationName("web-farm").PersistKeysToDEngine();
builder.Services.AddDEngineCache();
builder.Services.AddDEngineLocks();
builder.AddDEngineConfiguration();

WebApplication app = builder.Build();
if (app.RunDEngineRecovery(args)) return;

// All instances can do this at the same time. An application whose schema will change calls MigrateAsync instead.
using (IServiceScope scope = app.Services.CreateScope()) await scope.ServiceProvider.GetRequiredService<IdentityDbContext>().Database.EnsureCreatedAsync();
app.UseDEngineErrors();

app.MapIdentityApi<IdentityUser>();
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
