using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Simulation.CommandLine;

Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
return SimulatorCommand.Run(
    args,
    Console.OpenStandardInput(),
    Console.IsOutputRedirected ? Console.Out : new ScreenWriter(Console.Out),
    Console.IsErrorRedirected ? Console.Error : new ScreenWriter(Console.Error));
