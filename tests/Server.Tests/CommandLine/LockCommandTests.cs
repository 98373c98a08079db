using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.CommandLine;

public sealed class LockCommandTests
{
    [Fact]
    public async Task A_command_runs_only_while_it_has_the_lock()
    {
        using RealCluster cluster = await RealCluster.StartAsync(1);
        await using var store = DEngineClient.Connect(cluster.Endpoints, "requestTimeout=60s");

        using RealNode holder = Lock("echo \"holds $DENGINE_LOCK_KEY at $DENGINE_LOCK_FENCING_NUMBER.\"; sleep 600; echo too late");
        await holder.UntilSaidAsync("holds");
        KeyValueEntry first = (await store.GetElectionLeaderAsync("job"))!.Value;
        await holder.UntilSaidAsync($"holds {first.KeyText} at {first.CreateRevision}.");
        Session impatient = await Session.Run("lock", "job", "false", "--endpoints", cluster.Endpoints, "--timeout", "2");
        Assert.Contains("The command was not run", impatient.Error, StringComparison.Ordinal);

        // The key is deleted: the holder's command is killed, and the waiter's begins.
        using RealNode waiter = Lock("trap 'exit 7' TERM; echo began; while :; do sleep 0.1; done");
        await store.DeleteAsync(first.Key);
        Assert.Equal(3, await holder.WaitForExitAsync());
        Assert.Contains("was lost", holder.Said, StringComparison.Ordinal);
        Assert.DoesNotContain("too late", holder.Said, StringComparison.Ordinal);
        await waiter.UntilSaidAsync("began");

        // SIGTERM reaches the command, whose exit code is passed on, and the lock is free at once.
        Assert.Equal(7, await waiter.TerminateAsync());
        Assert.Null(await store.GetElectionLeaderAsync("job"));
        Assert.Equal(127, (await cluster.Run("lock", "job", "no-such-program-here")).ExitCode);

        RealNode Lock(string script) =>
            RealNode.Run(RealNode.Executable, "lock", "job", "--ttl", "600", "--endpoints", cluster.Endpoints, "--timeout", "60", "--", "sh", "-c", script);
    }
}
