using System.Collections.Concurrent;
using DEngine.Server.Tests.Processes;
using DEngine.Simulation.Tests.Reporting;
using Microsoft.Playwright;

namespace DEngine.Server.Tests.Page;

/// <summary>The web UI in Chromium. Disposal asserts that there was no script error, CSP violation, write or external request.</summary>
internal sealed class BrowserTab(IPlaywright driver, IBrowser browser, IPage page) : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _faults = new();

    public IPage Page => page;

    public static async Task<BrowserTab> OpenAsync(string origin)
    {
        IPlaywright driver = await Playwright.CreateAsync();
        IBrowser browser = await driver.Chromium.LaunchAsync(new()
        {
            ExecutablePath = Browser.Path,
            Args = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
        });
        IPage page = await browser.NewPageAsync(new() { IgnoreHTTPSErrors = true });
        BrowserTab tab = new(driver, browser, page);
        page.SetDefaultTimeout((float)RealCluster.WaitLimit.TotalMilliseconds);
        page.PageError += (_, error) => tab._faults.Enqueue(error);
        page.Console += (_, line) =>
        {
            if (line.Type == "error" && !line.Text.StartsWith("Failed to load resource", StringComparison.Ordinal)) tab._faults.Enqueue(line.Text);
        };
        page.Request += (_, request) =>
        {
            bool isFine = request.Method == "GET" ? request.Url.StartsWith($"{origin}/", StringComparison.Ordinal)
                : request.Url == $"{origin}/login" || request.Url == $"{origin}/ui/query";
            if (!isFine) tab._faults.Enqueue($"{request.Method} {request.Url}");
        };
        await page.GotoAsync($"{origin}/ui");
        return tab;
    }

    public Task ShowsAsync(string selector, string text) => Assertions.Expect(page.Locator($"{selector}:visible"))
        .ToContainTextAsync(text, new() { Timeout = (float)RealCluster.WaitLimit.TotalMilliseconds });

    /// <summary>Follows a link with the keyboard.</summary>
    public Task FollowAsync(string link) => page.GetByRole(AriaRole.Link, new() { Name = link }).First.PressAsync("Enter");

    public async Task LogInAsync(string user, string password)
    {
        await page.GetByLabel("User").FillAsync(user);
        await page.GetByLabel("Password").FillAsync(password);
        await page.Keyboard.PressAsync("Enter");
    }

    public async ValueTask DisposeAsync()
    {
        await browser.DisposeAsync();
        driver.Dispose();
        Assert.True(_faults.IsEmpty, string.Join('\n', _faults));
    }
}
