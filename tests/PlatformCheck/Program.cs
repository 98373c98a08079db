// Checks what differs between platforms, without a test framework, so that it runs under an emulator too. See .ci/test-platforms.sh.
using DEngine.PlatformCheck;

try
{
    switch (args)
    {
        case ["storage"]:
            Console.WriteLine($"{StorageCheck.Run()} promises kept");
            return 0;
        case ["cluster", ("wal" or "faster") and var storage, ("clear" or "tls") and var security, _, ..]:
            using (ClusterCheck cluster = new(args[3..], storage == "faster", security == "tls")) Console.WriteLine($"{await cluster.RunAsync()} writes kept");
            return 0;
        default:
            await Console.Error.WriteLineAsync("Usage: storage | cluster wal|faster clear|tls COMMAND_THAT_RUNS_DENGINE ...");
            return 2;
    }
}
catch (Exception failure)
{
    await Console.Error.WriteLineAsync(failure.ToString());
    return 1;
}
