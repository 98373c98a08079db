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
if (builder.Configuration["export-to"] is { } exportPath) app.MapExport(shop, exportPath);

try
{
    if (builder.Configuration["import"] is { } file) Console.WriteLine($"Imported {await app.ImportSqliteAsync(file)} rows from {file}.");
    await app.StartAsync();
    await app.WaitForShutdownAsync();
}
catch (OperationCanceledException)
{
    // Ctrl+C was pressed during startup.
}
catch (IOException failure)
{
    await Console.Error.WriteLineAsync(failure.Message);
    Environment.ExitCode = 1;
}
