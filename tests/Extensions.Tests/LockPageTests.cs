using System.Text;
using System.Text.Json;
using Medallion.Threading;
using Handle = Medallion.Threading.IDistributedSynchronizationHandle;

namespace DEngine.Extensions.Tests;

public sealed class LockPageTests(SharedNode node) : StoreTest(node)
{
    private readonly string _address = node.Address;

    /// <summary>A caller asks for the lock (l), a semaphore of two (s), to read (r) or to write (w).</summary>
    [Theory]
    [InlineData("lll", 2)]
    [InlineData("sss", 1)]
    [InlineData("rrwr", 2)]
    [InlineData("wrr", 2)]
    public async Task The_live_page_shows_one_row_and_no_waiter_as_a_holder(string callers, int waiting)
    {
        var locks = new DEngineLockProvider(Remote, Prefix, WaitLimit);
        List<Task<Handle>> queue = [];
        foreach (char kind in callers)
        {
            queue.Add(AcquireAsync(locks, kind).AsTask());
            await UntilStoredAsync(queue.Count);
        }

        List<(string, long, int)> rows = await RowsAsync();
        foreach (Task<Handle> caller in queue) await (await caller).DisposeAsync();
        Assert.Equal([(Prefix + "report", ((DEngineLockHandle)await queue[0]).FencingNumber, waiting)], rows);
    }

    private static ValueTask<Handle> AcquireAsync(DEngineLockProvider locks, char kind) => kind switch
    {
        'l' => locks.AcquireLockAsync("report", WaitLimit),
        's' => locks.AcquireSemaphoreAsync("report", 2, WaitLimit),
        'r' => locks.AcquireReadLockAsync("report", WaitLimit),
        _ => locks.AcquireWriteLockAsync("report", WaitLimit),
    };

    private async Task<List<(string, long, int)>> RowsAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var credentials = new StringContent("""{"user":"app","password":"app-password"}""");
        using HttpResponseMessage login = await http.PostAsync(new Uri($"http://{_address}/login"), credentials);
        http.DefaultRequestHeaders.Authorization = new("Bearer", JsonElement.Parse(await login.Content.ReadAsStringAsync()).GetProperty("token").GetString());
        return
        [
            .. from row in JsonElement.Parse(await http.GetStringAsync(new Uri($"http://{_address}/ui/locks"))).GetProperty("rows").EnumerateArray()
               let name = Encoding.UTF8.GetString(row.GetProperty("name").GetBytesFromBase64())
               where name.StartsWith(Prefix, StringComparison.Ordinal)
               select (name, row.GetProperty("fencing_number").GetInt64(), row.GetProperty("waiting").GetInt32()),
        ];
    }
}
