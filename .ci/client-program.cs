// An application without a node, for Native AOT: registration, health, JSON, the three patterns and an elected service. See test-packages.sh.
using System.Text.Json.Serialization;
using DEngine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Services.AddDEngineClient().AddHealthChecks().AddDEngineHealthCheck();
builder.Services.AddDEngineRegistration("people/ada", """{"name":"Ada","age":36}""");
builder.Services.AddDEngineJsonView("people/", AppJson.Default.Person);
builder.Services.AddLeaderHostedService<Birthday>();
await builder.Build().RunAsync();

record Person(string Name, int Age);

[JsonSerializable(typeof(Person))]
partial class AppJson : JsonSerializerContext;

class Birthday(IKeyValueClient store, KeyView<Person> people, HealthCheckService health, IHostApplicationLifetime lifetime) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await people.ChangesAsync(stoppingToken).FirstAsync(state => state.ContainsKey("ada"), stoppingToken);
        await store.UpdateJsonAsync("people/ada", ada => ada! with { Age = ada.Age + 1 }, AppJson.Default.Person, stoppingToken);
        KeyViewState<Person> seen = await people.ChangesAsync(stoppingToken).FirstAsync(state => state["ada"].Age > 36, stoppingToken);
        Console.WriteLine($"{seen["ada"].Name}: {seen["ada"].Age}, {(await health.CheckHealthAsync(stoppingToken)).Status}");
        lifetime.StopApplication();
    }
}
