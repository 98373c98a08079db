using System.Data.Common;
using DEngine.Simulation.Tests.Reporting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Server.Tests.Page;

/// <summary>The web UI's view of a database.</summary>
public sealed class DatabaseTests
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    [BrowserFact]
    public async Task Names_and_values_stay_text_and_a_wide_result_does_not_widen_a_narrow_page()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
        builder.Services.AddDEngine(options => options.Temporary = true).AddDEngineHttpApi().AddDEngineDatabase("shop");
        using IHost host = builder.Build();
        await host.StartAsync();
        await using DbCommand create = host.Services.GetRequiredKeyedService<DbDataSource>("shop").CreateCommand(
            $"CREATE TABLE \"{Markup}\" (\"{Markup}\", b, c, d); INSERT INTO \"{Markup}\" VALUES ('{Markup}' || char(8238), 9007199254740993, NULL, x'00ff')");
        await create.ExecuteNonQueryAsync();
        EngineStatus status = await host.Services.GetRequiredService<EmbeddedEngine>().GetStatusAsync();

        await using (BrowserTab tab = await BrowserTab.OpenAsync($"http://{status.Members[0].Address}"))
        {
            await tab.Page.SetViewportSizeAsync(360, 800);
            await tab.FollowAsync("Services");
            await tab.ShowsAsync("#service-list", $"{Markup}, b, c, d1");
            await tab.ShowsAsync("#service-list", "Node 1Up to date");

            await RunAsync(tab, $"SELECT * FROM \"{Markup}\"");
            await tab.ShowsAsync("#query-result", $@"{Markup}bcd{Markup}\xe2\x80\xae9007199254740993NULLx'00ff'1 row");
            Assert.True(await tab.Page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"));
            await RunAsync(tab, $"SELECT * FROM \"{Markup}2\"");
            await tab.ShowsAsync("#query-result", $"no such table: {Markup}2");
            Assert.Equal(0, await tab.Page.Locator("main img").CountAsync());
        }

        await host.StopAsync();
    }

    private static async Task RunAsync(BrowserTab tab, string sql)
    {
        await tab.Page.GetByLabel("Read-only query").FillAsync(sql);
        await tab.Page.Keyboard.PressAsync("Control+Enter");
    }
}
