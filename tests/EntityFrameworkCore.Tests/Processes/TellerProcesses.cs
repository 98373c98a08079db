using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>Three processes of the <see cref="BankApplication"/>, and what their <see cref="Teller"/> has reported about each payment.</summary>
internal sealed class TellerProcesses : ApplicationProcesses
{
    /// <summary>A node has several callers, so that their commits share entries.</summary>
    private const int CallersPerNode = 3;

    private readonly ConcurrentDictionary<string, int> _acknowledged = [];
    private readonly ConcurrentQueue<string> _failed = [];
    private int _sent;

    public TellerProcesses()
        : base("DEngine.EntityFrameworkCore.Tests") => Http.Timeout = 4 * Waiting.Limit;

    public async Task OpenAsync()
    {
        StartRemaining();
        foreach (int node in Nodes) await PayAsync(node);
    }

    /// <summary>Sends one request.</summary>
    /// <returns>The response, whose status is null if the connection has failed.</returns>
    public async Task<(HttpStatusCode? Status, string Body)> PostAsync(int node, string path)
    {
        try
        {
            // HttpClient may repeat a request that has no content.
            using var content = new StringContent("once");
            using HttpResponseMessage response = await Http.PostAsync(Web(node, path), content);
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException)
        {
            return (null, failure.Message);
        }
    }

    /// <summary>Sends one request, which must succeed.</summary>
    public async Task<T> CallAsync<T>(int node, string path)
    {
        (HttpStatusCode? status, string body) = await PostAsync(node, path);
        Assert.True(status == HttpStatusCode.OK, $"{path} on node {node}: {status} {body}{Logs()}");
        return JsonSerializer.Deserialize<T>(body, JsonSerializerOptions.Web)!;
    }

    /// <summary>Repeats a payment until one is acknowledged. Each attempt has its own note.</summary>
    public Task PayAsync(int node) =>
        Waiting.UntilAsync(async () => await TryPayAsync(node, NextNote(), pauses: false) == HttpStatusCode.OK, Logs, 2 * Waiting.Limit);

    /// <summary>Starts a payment, and waits until it has written its rows. It then holds the lock until <see cref="ResumeAsync"/>.</summary>
    /// <returns>The task of its request.</returns>
    public async Task<Task<HttpStatusCode?>> PauseInPaymentAsync(int node)
    {
        (string note, Task<HttpStatusCode?>? request) = ("", null);
        await Waiting.UntilAsync(
            () =>
            {
                if (request is null or { IsCompletedSuccessfully: true }) request = TryPayAsync(node, note = NextNote(), pauses: true);
                return request.IsFaulted || this[node].Output.Contains($"{note} holds the lock", StringComparison.Ordinal);
            },
            Logs,
            2 * Waiting.Limit);
        return request!;
    }

    public Task ResumeAsync(int node) => CallAsync<int>(node, "teller/resume");

    /// <summary>Waits for more payments than can be in flight, so that some have begun after this call.</summary>
    public Task UntilMorePaymentsAsync()
    {
        int goal = _acknowledged.Count + (Nodes.Length * CallersPerNode) + 5;
        return Waiting.UntilAsync(() => _acknowledged.Count >= goal, Logs, 2 * Waiting.Limit);
    }

    /// <returns>The number of payments.</returns>
    public async Task<int> AssertPaymentsAsync(int node)
    {
        JsonElement json = await UntilOkAsync(() => Http.PostAsync(Web(node, "teller/state"), null));
        (Wallet[] wallets, Payment[] payments, _) = json.Deserialize<TellerState>(JsonSerializerOptions.Web)!;
        Assert.Equal(BankApplication.Accounts * Teller.InitialBalance, wallets.Sum(wallet => wallet.Balance));
        Assert.All(wallets, wallet => Assert.Equal(
            Teller.InitialBalance + payments.Count(payment => payment.Payee == wallet.Id) - payments.Count(payment => payment.Payer == wallet.Id),
            wallet.Balance));
        Assert.Equal(Enumerable.Range(1, payments.Length), payments.OrderBy(payment => payment.Id).Select(payment => payment.Number));
        Assert.Distinct(payments.Select(payment => payment.Note));
        Assert.Empty(_acknowledged.Except(payments.Select(payment => KeyValuePair.Create(payment.Note, payment.Number))));
        Assert.Empty(_failed.Intersect(payments.Select(payment => payment.Note)));
        Assert.DoesNotContain("has halted", this[node].Output, StringComparison.Ordinal);
        return payments.Length;
    }

    public async Task<long> GetTermAsync(int node) => (await UntilOkAsync(() => Http.GetAsync(Web(node, "leader")))).GetProperty("term").GetInt64();

    protected override Task SendLoadAsync(int node) => Task.WhenAll(Enumerable.Range(0, CallersPerNode).Select(_ => PayAsync(node)));

    private string NextNote() => $"p{Interlocked.Increment(ref _sent)}";

    private async Task<HttpStatusCode?> TryPayAsync(int node, string note, bool pauses)
    {
        (HttpStatusCode? status, string body) = await PostAsync(node, $"teller/pay/{note}?pauses={pauses}");
        if (status == HttpStatusCode.OK) _acknowledged[note] = int.Parse(body, CultureInfo.InvariantCulture);
        else if (status is HttpStatusCode.Conflict or HttpStatusCode.ServiceUnavailable or HttpStatusCode.InsufficientStorage) _failed.Enqueue(note);
        else if (status is not (null or HttpStatusCode.GatewayTimeout)) Assert.Fail($"{note} on node {node}: {status} {body}\n{this[node].Output}");
        return status;
    }
}
