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
string config = builder.Configuration["config"] ?? throw new ArgumentException("The --config option is required. See run.sh for an example.");
builder.Services.AddDEngine(config).AddDEngineHttpApi().AddDEngineSqlite<Shop>("shop");

await using WebApplication app = builder.Build();
if (app.RunDEngineRecovery(args)) return;
IReplicated<Shop> shop = app.Services.GetRequiredService<IReplicated<Shop>>();
app.UseDEngineErrors();
app.MapShop(shop);

try
{
    await app.StartAsync();
    if (builder.Configuration["import"] is { } file)
    {
        await app.Services.GetRequiredService<EmbeddedEngine>().WaitReadyAsync(app.Lifetime.ApplicationStopping);
        Console.WriteLine($"Imported {await Import.RunAsync(shop, file, app.Lifetime.ApplicationStopping)} rows from {file}.");
    }

    await app.WaitForShutdownAsync();
}
catch (OperationCanceledException)
{
    // Ctrl+C was pressed during startup or the import.
}
catch (IOException failure)
{
    await Console.Error.WriteLineAsync(failure.Message);
    Environment.ExitCode = 1;
}
