using System.Globalization;
using DEngine.Server.Tests.Fuzzing;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Storage;
using DEngine.Server.Tests.Torture;

if (args is [BlockedPool.Verb, string part, string directory]) return BlockedPool.Run(part, directory);
if (args is [RejectionTests.ThrowingVerb, string file, _, .. var command]) return await RejectionTests.RunThrowingAsync(file, command);
if (args is [FatalExitTests.Verb, string trigger, _, .. var start]) return await FatalExitTests.RunAsync(trigger, start);
if (args is [ServiceOnFullDiskTests.Verb, string volume, string cause]) return await ServiceOnFullDiskTests.ServeAsync(volume, cause);
if (args is [FuzzCommand.WorkerVerb, string target]) return FuzzCommand.Serve(target);
if (args is ["fuzz", string output, string duration, .. var targets]) return FuzzCommand.Run(output, duration, targets);
if (args is [Application.Verb, string config]) return await Application.ServeAsync(config);
if (args is ["torture", string artifacts, .. var assignments]) return await TortureCommand.RunAsync(artifacts, assignments);

if (args is ["soak", var minutes])
{
    using Soak soak = new();
    try
    {
        await soak.RunAsync(Math.Max(3, int.Parse(minutes, CultureInfo.InvariantCulture)));
        return 0;
    }
    catch (Exception failed)
    {
        Console.WriteLine($"Refused: {failed}");
        return 1;
    }
}

Console.Error.WriteLine("Run the tests with `make test PROJECT=Server`. This program serves `make torture`, `make soak` and `make fuzz`.");
return 2;
